// The chart's Consul servers without Kubernetes, so that a test decides their addresses and what DNS says. Each runs the rendered start
// script under BusyBox, in its own network and process namespaces. The host has no route to them. Needs root, and the lab's Consul.
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findBusybox } from '../../scripts/tools/index.ts';
import { createCertificate } from '../../src/tools/secrets/certificate.ts';
import { run } from '../support/cluster.ts';
import { get, onlyContainer, spec } from '../support/manifests.ts';
import { render } from '../support/tools.ts';

const NAME = 'distributed-logger-consul';

const ip = (words: string) => run('ip', words.split(' '));

/** A bridge, and a folder for the files of its servers. */
export class Network implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), 'dlog-consul-'));
  readonly cleanup = new AsyncDisposableStack();
  readonly #name = `dlog-${randomBytes(4).toString('hex')}`;
  #hosts = 0;

  static async open(): Promise<Network> {
    const network = new Network();
    network.cleanup.defer(() => rmSync(network.folder, { recursive: true }));
    await network.#addNamespace(network.#name);
    await ip(`-n ${network.#name} link add name hub up type bridge`);
    mkdirSync(join(network.folder, 'bin'));
    for (const applet of ['sh', 'grep', 'sleep', 'sha256sum'])
      symlinkSync(await findBusybox(), join(network.folder, 'bin', applet));
    return network;
  }

  async #addNamespace(name: string): Promise<void> {
    await ip(`netns add ${name}`);
    this.cleanup.defer(async () => void (await ip(`netns delete ${name}`)));
  }

  /** A network namespace with a new address. */
  async addHost() {
    this.#hosts += 1;
    const [namespace, link, address] = [
      `${this.#name}-${this.#hosts}`,
      `host${this.#hosts}`,
      `192.0.2.${this.#hosts}`,
    ];
    await this.#addNamespace(namespace);
    await ip(
      `-n ${this.#name} link add name ${link} master hub up type veth peer name eth0 netns ${namespace}`,
    );
    await ip(`-n ${namespace} address add ${address}/24 dev eth0`);
    for (const device of ['lo', 'eth0']) await ip(`-n ${namespace} link set ${device} up`);
    const setLink = (state: 'up' | 'down') => ip(`-n ${this.#name} link set ${link} ${state}`);
    return { namespace, address, setLink };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cleanup.disposeAsync();
  }
}

/** The three servers of a release. They resolve no name until a test calls `resolves`. */
export async function serversOf(network: Network, namespace: string, values: object = {}): Promise<Server[]> {
  const objects = await render({ namespace, values: { ...values } });
  const container = onlyContainer(spec(objects, 'StatefulSet', NAME).template);
  const certificate = await createCertificate(['server.dc1.consul', `*.${NAME}.${namespace}.svc`]);
  const files = {
    'consul/config': get(objects, 'ConfigMap', NAME).data,
    'secrets/tls': certificate,
    'consul/data': {},
  };
  const secrets = { CONSUL_HTTP_TOKEN: randomUUID(), CONSUL_GOSSIP_KEY: randomBytes(32).toString('base64') };
  return [0, 1, 2].map(
    (index) => new Server(network, { name: `${NAME}-${index}`, namespace, container, files, secrets }),
  );
}

export class Server {
  host: Awaited<ReturnType<Network['addHost']>>;
  readonly #network: Network;
  readonly #pod;
  readonly #root: string;
  #process: ChildProcess | undefined;

  constructor(network: Network, pod) {
    this.#network = network;
    this.#pod = pod;
    this.#root = join(network.folder, pod.namespace, pod.name);
    for (const [folder, files] of Object.entries(pod.files)) {
      mkdirSync(join(this.#root, folder), { recursive: true });
      for (const [name, text] of Object.entries(files))
        writeFileSync(join(this.#root, folder, name), this.#inRoot(text));
    }
    writeFileSync(join(this.#root, 'resolv.conf'), 'nameserver 127.0.0.1\n');
    this.resolves([]);
  }

  #inRoot(text: string): string {
    return text.replace(/\/(consul\/(data|config)|secrets\/tls)/g, `${this.#root}$&`);
  }

  /** For this server, the names of the pods now lead to these servers' addresses, in the order of the pods' numbers. */
  resolves(servers: readonly Server[]): void {
    const lines = servers.map(({ host }, index) => {
      const name = `${NAME}-${index}.${NAME}`;
      return `${host.address} ${name} ${name}.${this.#pod.namespace}.svc\n`;
    });
    writeFileSync(join(this.#root, 'hosts'), lines.join(''));
  }

  /** The environment, and the words with their variables expanded as by the kubelet. */
  #prepare(words: readonly string[]) {
    const { name, namespace, container, secrets } = this.#pod;
    const fields = { 'status.podIP': this.host.address, 'metadata.namespace': namespace };
    const env = { PATH: `${this.#network.folder}/bin:${process.env.PATH}`, HOSTNAME: name };
    for (const { name: key, valueFrom } of container.env)
      env[key] = secrets[key] ?? fields[valueFrom.fieldRef.fieldPath];
    const expand = (word) =>
      word.replace(/\$\$|\$\((\w+)\)/g, (whole, key) => (key ? (env[key] ?? whole) : '$'));
    const variables = Object.entries(env).map((pair) => pair.join('='));
    const command = words.map((word) => this.#inRoot(expand(word)).replace(/^\/bin\/sh$/, 'sh'));
    return ['netns', 'exec', this.host.namespace, 'env', '-i', ...variables, ...command];
  }

  /** Ends the pod, if there is one. The next has a new address and the same volume. */
  async move(): Promise<void> {
    await this.#stop();
    await this.host?.setLink('down');
    this.host = await this.#network.addHost();
  }

  start(): void {
    const { command, args } = this.#pod.container;
    const setUp = `hostname "$HOSTNAME" && for file in hosts resolv.conf; do mount --bind "$0/$file" "/etc/$file"; done && exec "$@"`;
    const isolated = ['unshare', '--mount', '--uts', '--pid', '--kill-child', 'sh', '-ec', setUp, this.#root];
    const log = openSync(join(this.#root, 'log'), 'w');
    this.#process = spawn('ip', this.#prepare([...isolated, ...command, ...args]), {
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    this.#network.cleanup.defer(() => this.#stop());
  }

  async #stop(): Promise<void> {
    if (this.#process?.kill('SIGKILL')) await once(this.#process, 'exit');
    this.#process = undefined;
  }

  /** Since the last start. */
  get log(): string {
    return readFileSync(join(this.#root, 'log'), 'utf8');
  }

  /** Rejects unless the readiness probe succeeds. */
  async probe(): Promise<void> {
    await run('ip', this.#prepare(this.#pod.container.readinessProbe.exec.command));
  }

  /** Asks the server's API with the management token. */
  async get(path: string) {
    const token = `X-Consul-Token: ${this.#pod.secrets.CONSUL_HTTP_TOKEN}`;
    const curl = ['curl', '--silent', '--show-error', '--fail', '--max-time', '10', '--header', token];
    return JSON.parse(await run('ip', this.#prepare([...curl, `http://127.0.0.1:8500/v1/${path}`])));
  }
}
