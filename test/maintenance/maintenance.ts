// The README's install on the lab, under load, and the steps that can be done to it.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Arena } from '../faults/arena.ts';
import { Lab } from '../faults/lab.ts';
import { drain, uncordon } from '../faults/nemesis/drains.ts';
import { eventually, run } from '../support/cluster.ts';
import { type InstallOptions, RECOVERY_MS } from '../support/kube-stack.ts';
import { Client } from './client.ts';
import { hasMajority, type Member, Members } from './members.ts';
import { COMPONENTS, type Component, type Sequence, type Step } from './sequence.ts';

/** Long enough for the readiness probes to fail, and too short for the liveness probes. */
const STALL_MS = 15_000;
/** A cordoned node may keep a new pod from starting at all. */
const REPLACEMENT_MS = 90_000;
/** A ready Consul server may still make two attempts to join, each of which waits 10 s for the disconnected server. */
const JOIN_ATTEMPTS_MS = 25_000;
/** For `node:test`. */
export const NEEDS_LAB = { skip: !process.env.LAB && 'LAB, a command for faults of machines, is not set' };

export class Maintenance implements AsyncDisposable {
  readonly arena: Arena;
  readonly members: Members;
  readonly client: Client;
  readonly #volumes: Sequence['volumes'];
  /** By node, the function that ends its drain. */
  readonly #drains = new Map<string, () => Promise<void>>();
  readonly #stalls: Promise<void>[] = [];
  #rollouts = 0;

  private constructor(arena: Arena, client: Client, volumes: Sequence['volumes']) {
    this.arena = arena;
    this.members = new Members(arena.stack);
    this.client = client;
    this.#volumes = volumes;
  }

  static async open(volumes: Sequence['volumes'], values = {}, options: InstallOptions = {}) {
    await using onFailure = new AsyncDisposableStack();
    Lab.fromEnvironment().weighPods();
    const arena = onFailure.use(await Arena.open({ producer: { rate: 2 }, ...values }, options));
    await arena.whole();
    const maintenance = new Maintenance(arena, onFailure.use(await Client.start(arena.stack)), volumes);
    for (const component of volumes === 'local' ? COMPONENTS : [])
      for (const member of await maintenance.members.list(component))
        await maintenance.members.makeVolumeLocal(member);
    onFailure.move();
    return maintenance;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _arena = this.arena;
    await using _client = this.client;
    await this.restoreNodes();
  }

  /** Boots, reconnects and uncordons all nodes, and does nothing to the pods. */
  async restoreNodes(): Promise<void> {
    await Promise.all(this.#stalls);
    for (const node of this.members.poweredOff) await this.boot(node);
    for (const node of this.members.disconnected) await this.#reconnect(node);
    for (const node of this.#drains.keys()) await this.uncordon(node);
  }

  perform({ action, node, component, isPlanned }: Step): Promise<void> {
    const actions = {
      drain: () => (isPlanned ? this.drain(node) : this.#beginDrain(node)),
      uncordon: () => this.uncordon(node),
      'power off': () => this.powerOff(node),
      boot: () => this.boot(node),
      disconnect: () => this.#disconnect(node),
      reconnect: () => this.#reconnect(node),
      stall: () => this.#stall(node),
      'delete pod': () => this.#deletePod(component, node),
      'delete reachable pods': () => this.#deleteReachablePods(component),
      'delete Node': () => this.deleteNode(node),
      'roll out': () => (isPlanned ? this.#upgrade(component) : this.#restart(component)),
      'replace volume': () => this.#replaceVolume(component, node),
    };
    return actions[action]();
  }

  /** As the manual asks, it lets a rollout end first. Only the budgets make it wait for an earlier drain. */
  async drain(node: string): Promise<void> {
    await eventually('the rollouts have replaced all pods', 3 * RECOVERY_MS, async () => {
      for (const component of COMPONENTS) {
        const { metadata, spec, status } = await this.arena.namespace.get(this.#statefulSet(component));
        if (
          status.observedGeneration === metadata.generation &&
          status.currentRevision === status.updateRevision
        )
          continue;
        await sleep(2000);
        assert.fail(`${status.updatedReplicas ?? 0} of ${spec.replicas} pods of ${component} are replaced`);
      }
      return true;
    });
    this.#drains.set(node, async () => {});
    await drain(node);
  }

  /** Among faults, a drain may never end. It goes on beside the later steps. */
  async #beginDrain(node: string): Promise<void> {
    await run('kubectl', ['cordon', node]);
    const abort = new AbortController();
    const ended = drain(node, abort.signal).catch(() => console.log(`the drain of ${node} did not finish`));
    this.#drains.set(node, () => {
      abort.abort();
      return ended;
    });
  }

  async #endDrain(node: string): Promise<void> {
    await this.#drains.get(node)?.();
    this.#drains.delete(node);
  }

  async uncordon(node: string): Promise<void> {
    await this.#endDrain(node);
    await uncordon(node);
  }

  #routeAround(node: string): Promise<void> {
    return this.client.routeThrough(
      this.arena.nodes.find((one) => one !== node && this.members.isReachable(one)),
    );
  }

  async powerOff(node: string): Promise<void> {
    await this.#routeAround(node);
    this.members.poweredOff.add(node);
    await this.arena.machine.node('kill', node);
  }

  async boot(node: string): Promise<void> {
    await this.arena.machine.node('start', node);
    await eventually(`${node} is registered`, RECOVERY_MS, () => run('kubectl', ['get', 'node', node]));
    this.arena.machine.weighPods();
    this.members.poweredOff.delete(node);
  }

  /** The node's processes keep running. */
  async #disconnect(node: string): Promise<void> {
    await this.#routeAround(node);
    this.members.disconnected.add(node);
    await this.arena.machine.node('cut', node);
  }

  async #reconnect(node: string): Promise<void> {
    await this.arena.machine.node('join', node);
    this.members.disconnected.delete(node);
  }

  async deleteNode(node: string): Promise<void> {
    await this.#endDrain(node);
    await run('kubectl', ['delete', 'node', node]);
  }

  /** Freezes the node's loggers and Consul servers, as a busy node does. */
  async #stall(node: string): Promise<void> {
    const freeze = async (name: string, component: Component): Promise<void> => {
      const pid = await this.arena.pid(name, component);
      process.kill(pid, 'SIGSTOP');
      await sleep(STALL_MS);
      process.kill(pid, 'SIGCONT');
    };
    for (const component of COMPONENTS)
      for (const { name } of (await this.members.list(component)).filter((one) => one.node === node))
        this.#stalls.push(
          freeze(name, component).catch(() => console.log(`${name} has no process to stall`)),
        );
  }

  /** The component's pod on that node, or else any that runs. */
  #target(component: Component, node: string): Promise<Member> {
    return eventually(`a pod of ${component} exists`, RECOVERY_MS, async () => {
      const members = await this.members.list(component);
      return members.find((one) => one.node === node) ?? members.find(({ runs }) => runs) ?? members[0];
    });
  }

  async #deletePod(component: Component, node: string): Promise<void> {
    const { name } = await this.#target(component, node);
    await this.arena.namespace.kubectl(['delete', 'pod', name, '--wait=false', '--ignore-not-found']);
  }

  /** Waits until the new pods have stopped looking for peers. Before that, they would also find a member that returns. */
  async #deleteReachablePods(component: Component): Promise<void> {
    const deleted = (await this.members.list(component)).filter(({ runs }) => runs);
    if (deleted.length === 0) return;
    const names = deleted.map(({ name }) => name);
    await this.arena.namespace.kubectl(['delete', 'pod', ...names, '--wait=false', '--ignore-not-found']);
    if (!hasMajority(deleted)) return;
    const endMs = performance.now() + REPLACEMENT_MS;
    while (performance.now() < endMs) {
      const members = await this.members.list(component);
      if (hasMajority(members.filter(({ runs, isReady }) => runs && isReady)))
        return sleep(component === 'consul' ? JOIN_ATTEMPTS_MS : 0);
      await sleep(1000);
    }
    console.log(`the new pods of ${component} are not ready`);
  }

  #statefulSet(component: Component): string {
    return component === 'logger' ? this.arena.stack.loggerSet : this.arena.stack.consulSet;
  }

  /** The chart refuses an upgrade that would cost a majority. */
  async #upgrade(component: Component): Promise<void> {
    this.#rollouts += 1;
    try {
      await this.arena.stack.upgrade([
        '--set-string',
        `${component}.podAnnotations.rollout=${this.#rollouts}`,
      ]);
    } catch (error) {
      assert.match(error.message, /which would leave no majority/);
      console.log('the chart refused the upgrade');
    }
  }

  /** Nothing refuses this. */
  async #restart(component: Component): Promise<void> {
    this.#rollouts += 1;
    const patch = { spec: { template: { metadata: { annotations: { restart: `${this.#rollouts}` } } } } };
    await this.arena.namespace.kubectl([
      'patch',
      this.#statefulSet(component),
      '--patch',
      JSON.stringify(patch),
    ]);
  }

  /** The steps of docs/how-to/recover.md, which need the other members. It ends before the new pod has joined. */
  async #replaceVolume(component: Component, node: string): Promise<void> {
    const { namespace } = this.arena;
    const { name } = await this.#target(component, node);
    await eventually(`the members beside ${name} are a majority`, 2 * RECOVERY_MS, async () => {
      const members = await this.members.list(component);
      const others = members.filter((one) => one.name !== name && one.isReady);
      const target = members.find((one) => one.name === name);
      if (!hasMajority(others) || !target?.counts) return undefined;
      await this.members.losesVolume(component, target, others[0].name);
      return true;
    });
    await namespace.kubectl(['delete', 'pvc', `data-${name}`, '--wait=false']);
    await namespace.kubectl(['delete', 'pod', name, '--ignore-not-found']);
    const member = await eventually(`${name} has a node again`, RECOVERY_MS, async () =>
      (await this.members.list(component)).find((one) => one.name === name && one.runs),
    );
    if (this.#volumes === 'local') await this.members.makeVolumeLocal(member);
  }
}
