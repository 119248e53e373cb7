// Faults of nodes, processes, networks, disks and the API server, which Kubernetes has no API for. LAB is the
// path of test/lab/lab, which runs a cluster on this machine. Each node has a network namespace `lab-node-N` and
// all processes run on the host, so host tools can make the faults that the command does not offer. Without
// LAB, the faults that need it are skipped. test/support/user-project.ts names what the tests of Skaffold and Compose need.
import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { run } from '../support/cluster.ts';

const DEFAULT_STATE = '/var/tmp/kubernetes-lab';
const ENDED_POLL_MS = 20;
const MIN_SYNC_PERIOD = '--iptables-min-sync-period';
/** The CPU weight file of a control group in cgroup v1 and v2, with its default value. */
const CPU_GROUPS = [
  { root: '/sys/fs/cgroup/cpu', file: 'cpu.shares', usual: 1024 },
  { root: '/sys/fs/cgroup', file: 'cpu.weight', usual: 100 },
];
/** Kubelet, containerd, its shims and kube-proxy. */
const DAEMONS_OF_A_NODE = 4;

/** Runs programs in a network namespace. */
export interface Network {
  run(program: string, ...args: readonly string[]): Promise<string>;
  close(): void;
}

export class Lab {
  readonly #command: string;
  readonly #state: string;

  private constructor(command: string, state: string) {
    this.#command = command;
    this.#state = state;
  }

  static fromEnvironment({ LAB, LAB_STATE } = process.env): Lab | null {
    return LAB ? new Lab(LAB, LAB_STATE || DEFAULT_STATE) : null;
  }

  /** `cut` disconnects the node while everything on it keeps running; `kill` is a power failure; `hang` freezes only its kubelet. */
  async node(what: 'cut' | 'join' | 'kill' | 'start' | 'hang' | 'wake', node: string): Promise<void> {
    await run(this.#command, ['node', what, numberOf(node)]);
  }

  /** The node's kubelet runs each pod that has a manifest in this directory. */
  staticPodPath(node: string): string {
    return `${this.#state}/node-${numberOf(node)}/manifests`;
  }

  async image(name: string, ...args: readonly string[]): Promise<void> {
    await run(this.#command, ['image', name, ...args], { timeoutMs: 420_000 });
  }

  /** The first process of the container with this id. */
  pidOf(containerId: string): number {
    const isFirst = (pid: string): boolean => {
      try {
        const inside = /^NSpid:.*\s(\d+)$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
        return inside?.[1] === '1' && readFileSync(`/proc/${pid}/cgroup`, 'utf8').includes(containerId);
      } catch {
        return false; // The process exited meanwhile.
      }
    };
    const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name) && isFirst(name));
    if (pids.length !== 1) throw new Error(`${pids.length} first processes of container ${containerId}`);
    return Number(pids[0]);
  }

  /**
   * The network namespace of the pod that this process belongs to. It outlives the pod's processes until
   * `close` is called.
   */
  networkOf(pid: number): Network {
    const namespace = openSync(`/proc/${pid}/ns/net`, 'r');
    const entering = [`--net=/proc/${process.pid}/fd/${namespace}`, '--'];
    return {
      run: (program, ...args) => run('nsenter', [...entering, program, ...args]),
      close: () => closeSync(namespace),
    };
  }

  /** Runs a program in a node's network namespace. */
  onNode(node: string, program: string, ...args: readonly string[]): Promise<string> {
    return run('nsenter', [`--net=/run/netns/lab-node-${numberOf(node)}`, '--', program, ...args]);
  }

  /** Drops the packets from these nodes' pods to the API server, or lets them pass again. Kubelets and the host keep it. */
  async podsToApiServer(what: 'cut' | 'join', nodes: readonly string[]): Promise<void> {
    const rule = 'FORWARD -t mangle -p tcp --dport 6443 -j DROP'.split(' ');
    for (const node of nodes)
      await this.onNode(node, 'iptables', '-w', what === 'cut' ? '-I' : '-D', ...rule);
  }

  apiServerPid(): number {
    return this.#pidOf('kube-apiserver');
  }

  /** Kills the API server and returns a function that starts it again with the same arguments. */
  async stopApiServer(): Promise<() => void> {
    const [program = '', ...args] = await this.#kill('kube-apiserver');
    return () => this.#start('kube-apiserver', program, args);
  }

  /** Restarts a node's kube-proxy with this `minSyncPeriod`, or with its default. Its rules stay meanwhile. */
  async restartKubeProxy(node: string, minSyncPeriod?: string): Promise<void> {
    const name = `kube-proxy-${numberOf(node)}`;
    const command = (await this.#kill(name)).filter((word) => !word.startsWith(MIN_SYNC_PERIOD));
    if (minSyncPeriod !== undefined) command.push(`${MIN_SYNC_PERIOD}=${minSyncPeriod}`);
    this.#start(name, 'nsenter', [`--net=/run/netns/lab-node-${numberOf(node)}`, '--', ...command]);
  }

  /** Resolves with the command line of the component, once it has ended. */
  async #kill(name: string): Promise<string[]> {
    const pid = this.#pidOf(name);
    const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(0, -1);
    if (command.length === 0) throw new Error(`${name} does not run`);
    process.kill(pid, 'SIGKILL');
    while (isRunning(pid)) await sleep(ENDED_POLL_MS);
    return command;
  }

  /**
   * Gives all pods of a node together the same CPU weight as the node's daemons, as on a real machine. By
   * default, each daemon here would weigh as much as all pods of a node. Call this again after a node was
   * restarted.
   */
  weighPods(): void {
    for (const { root, file, usual } of CPU_GROUPS.filter((one) => existsSync(one.root)))
      for (const group of readdirSync(root).filter((name) => name.startsWith('lab-node-')))
        writeFileSync(join(root, group, file), String(DAEMONS_OF_A_NODE * usual));
  }

  /**
   * Lowers the priority of the volume provisioner. It runs two kubectl commands every 0.7 s, which takes a
   * sixth of two cores from the cluster being measured.
   */
  lowerProvisioner(): void {
    const pid = this.#pidOf('volumes');
    setPriority(pid, constants.priority.PRIORITY_LOW);
    // With autogroup scheduling, the kernel ignores the nice value between sessions and uses this one
    // instead.
    const group = `/proc/${pid}/autogroup`;
    if (existsSync(group)) writeFileSync(group, String(constants.priority.PRIORITY_LOW));
  }

  #start(name: string, program: string, args: readonly string[]): void {
    const log = openSync(`${this.#state}/log/${name}.log`, 'a');
    const child = spawn(program, args, { detached: true, stdio: ['ignore', log, log] });
    closeSync(log);
    writeFileSync(this.#pidFile(name), `${child.pid}\n`);
    child.unref();
  }

  #pidOf(name: string): number {
    return Number(readFileSync(this.#pidFile(name), 'utf8'));
  }

  #pidFile(name: string): string {
    return `${this.#state}/log/${name}.pid`;
  }
}

const numberOf = (node: string): string => node.replace(/^node-/, '');

/** A killed process stays a zombie until its parent collects it; it no longer runs. */
function isRunning(pid: number): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}
