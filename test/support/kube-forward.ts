// The fake API server with what `dlog --kube` uses: it lists the pods of a namespace and
// forwards ports over real WebSockets to local ports. Tests set the faults.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { type Answer, type ApiRequest, FakeApiServer, failure, pageOf, TOKEN } from './api-server.ts';

export const NAMESPACE = 'logs';
const PROTOCOL = 'v4.channel.k8s.io';
const DATA = 0;
const ERRORS = 1;

export interface ForwardedPod {
  readonly name: string;
  /** Can change, as when a pod is recreated. */
  ip: string;
  /**
   * The local port behind the pod's port. Null refuses connections, like a container that has not started
   * yet.
   */
  port: number | null;
  readonly release?: string;
  readonly scheme?: 'HTTPS';
  readonly phase?: string;
  readonly loginAccount?: string;
  readonly tokenSecret?: string;
  ready?: boolean;
}

/** The fault for a request: respond with this status, or never respond. */
export type ForwardFault = number | 'hang';

export class KubeForwardDouble extends FakeApiServer {
  readonly pods: ForwardedPod[] = [];
  /** The pods for which a forward was requested, in order. */
  readonly forwards: string[] = [];
  /** The label selectors of all requests to list pods. */
  readonly selectors: string[] = [];
  /** Further answers, by path. */
  readonly objects: Record<string, object> = {};
  readonly tokenRequests: unknown[] = [];
  /** Those whose pods the user may not list. */
  readonly forbidden = new Set<string>();
  /** The namespaces of the releases whose ClusterRole is bound to all users. */
  readonly published: string[] = [];
  /** The same by a tenant's RoleBinding, which counts in every namespace that can exist. */
  readonly planted: string[] = [];
  listFault: ForwardFault | null = null;
  forwardFault: ForwardFault | null = null;
  readonly #upgrades = new WebSocketServer({
    noServer: true,
    handleProtocols: (offered) => (offered.has(PROTOCOL) ? PROTOCOL : false),
  });
  readonly #open = new Set<WebSocket>();

  constructor() {
    super(NAMESPACE);
    this.faults.push(() => this.listFault);
    this.onRequest = ({ url, body }) => {
      if (url.pathname.endsWith('/token')) this.tokenRequests.push(JSON.parse(body));
    };
    this.route('POST', '*/selfsubjectrulesreviews', ({ body }) => [201, this.#rulesFor(JSON.parse(body))]);
    const further = ({ url }: ApiRequest): Answer | undefined =>
      this.objects[url.pathname] && [200, this.objects[url.pathname]];
    this.route('GET', '*', further);
    this.route('POST', '*', further);
    this.route('GET', '/api/v1/namespaces/:namespace/pods', ({ url, names }) => {
      if (this.forbidden.has(names.namespace)) return failure(403, 'made to fail');
      this.selectors.push(url.searchParams.get('labelSelector') ?? '');
      return pageOf(names.namespace === NAMESPACE ? this.pods.map(podObject) : [], url);
    });
    this.http.on('upgrade', (request, socket, head) => this.#upgrade(request, socket, head));
  }

  static async start(owner: { after(end: () => Promise<void>): void }): Promise<KubeForwardDouble> {
    const double = await new KubeForwardDouble().listen();
    owner.after(async () => {
      double.cutAll();
      double[Symbol.dispose]();
    });
    return double;
  }

  /** Resolves with the path of a kubeconfig for this server. */
  async writeConfig(
    owner: { after(end: () => Promise<void>): void },
    namespace = NAMESPACE,
  ): Promise<string> {
    const directory = await mkdtemp(join(tmpdir(), 'dlog-kube-test-'));
    owner.after(() => rm(directory, { recursive: true }));
    const file = join(directory, 'config');
    await writeFile(file, this.kubeConfig(namespace));
    return file;
  }

  get openForwards(): number {
    return this.#open.size;
  }

  /** Closes every forward, as when a kubelet stops. */
  cutAll(): void {
    for (const socket of this.#open) socket.terminate();
  }

  #rulesFor({ spec }): object {
    const namespaces = [...this.published, ...(/^[a-z\d-]+$/.test(spec.namespace) ? this.planted : [])];
    const resourceNames = namespaces.map((namespace) => `distributed-logger:${namespace}:demo-admin`);
    return { status: { resourceRules: [{ verbs: ['get'], resources: ['clusterroles'], resourceNames }] } };
  }

  #upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const name = /\/pods\/([^/]+)\/portforward\?ports=(?:8080|9092)$/.exec(request.url ?? '')?.[1] ?? '';
    this.forwards.push(name);
    if (this.forwardFault === 'hang') return;
    const pod = this.pods.find((each) => each.name === name);
    const status =
      request.headers.authorization === `Bearer ${TOKEN}` ? (this.forwardFault ?? (pod ? 101 : 404)) : 401;
    if (status !== 101 || pod === undefined) {
      // The client may reset the connection instead of reading to its end.
      socket.on('error', () => undefined);
      socket.end(`HTTP/1.1 ${status} Refused\r\ncontent-length: 0\r\nconnection: close\r\n\r\n`);
      return;
    }
    this.#upgrades.handleUpgrade(request, socket, head, (client) => this.#serve(client, pod));
  }

  #serve(client: WebSocket, { port }: ForwardedPod): void {
    this.#open.add(client);
    client.on('close', () => this.#open.delete(client));
    // The first message on each channel is the port number.
    for (const channel of [DATA, ERRORS]) client.send(Buffer.from([channel, 0x90, 0x1f]));
    if (port === null) {
      client.send(Buffer.concat([Buffer.from([ERRORS]), Buffer.from('connection refused')]));
      client.close();
      return;
    }
    const target = connect(port, '127.0.0.1');
    target.on('data', (chunk) => client.send(Buffer.concat([Buffer.from([DATA]), chunk])));
    target.on('close', () => client.close());
    target.on('error', () => client.terminate());
    client.on('message', (data: Buffer) => {
      if (data[0] === DATA) target.write(data.subarray(1));
    });
    client.on('close', () => target.destroy());
  }
}

const podObject = ({
  name,
  ip,
  release = 'demo',
  scheme,
  phase = 'Running',
  ready = true,
  loginAccount,
  tokenSecret,
}: ForwardedPod) => ({
  metadata: {
    name,
    namespace: NAMESPACE,
    labels: { 'app.kubernetes.io/instance': release },
    annotations: {
      'distributed-logger/login-account': loginAccount,
      'distributed-logger/token-secret': tokenSecret,
    },
  },
  spec: {
    subdomain: 'loggers',
    containers: [
      {
        name: 'logger',
        ports: [
          { name: 'peer', containerPort: 9090 },
          { name: 'http', containerPort: 8080 },
        ],
        readinessProbe: { httpGet: { path: '/readyz', port: 'http', ...(scheme && { scheme }) } },
      },
    ],
  },
  status: { phase, podIP: ip, conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
});
