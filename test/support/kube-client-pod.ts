// A client inside the cluster: a pod that meets the restricted Pod Security Standard, with the CAs that it
// needs and the label that the NetworkPolicies admit. It runs the Node of the image under test.
import assert from 'node:assert/strict';
import type { Status } from '../../src/common/contract/index.ts';
import { eventually, type Namespace } from './cluster.ts';
import { RECOVERY_MS, type Row } from './kube-stack.ts';

const CALL_MS = 15_000;
const PORT = 8000;
const PAGE_RECORDS = 1000;

/**
 * Makes the API call or the bare TLS connection that a request describes, and answers with the result. Each gets a new connection.
 * A `kubectl exec` for each would take ten times as long.
 */
const SCRIPT = `
const { readFileSync } = require('node:fs');
const failure = (error) => ({ status: 0, body: String(error.code ?? error.message) });
function connect(wish, ca, say) {
  const [host, port] = wish.tls.split(':');
  const socket = require('node:tls').connect({ host, port, ca, servername: host });
  socket.on('secureConnect', () => {
    const serial = socket.getPeerCertificate().serialNumber;
    // A server that wants a certificate says so after its own part is done.
    setTimeout(() => say({ status: 200, body: serial }), 500);
  });
  return socket.on('close', () => say({ status: 0, body: 'closed' }));
}
function call({ url, method, headers, body }, ca, say) {
  const { request } = require(url.startsWith('https:') ? 'node:https' : 'node:http');
  return request(url, { method, headers, ca, agent: false }, (answer) => {
    let body = '';
    answer.setEncoding('utf8').on('data', (chunk) => { body += chunk; });
    answer.on('error', (error) => say(failure(error)));
    answer.on('end', () => say({ status: answer.statusCode, body }));
  }).end(body);
}
require('node:http').createServer({ keepAliveTimeout: 0 }, async ({ url }, response) => {
  if (url === '/') return response.end();
  const wish = JSON.parse(Buffer.from(url.slice(1), 'base64url'));
  const ca = wish.ca ? readFileSync('/secrets/' + wish.ca + '/ca.crt') : undefined;
  const { promise, resolve: say } = Promise.withResolvers();
  setTimeout(say, ${CALL_MS}, { status: 0, body: 'timeout' });
  const connection = (wish.tls ? connect : call)(wish, ca, say).on('error', (error) => say(failure(error)));
  response.setHeader('content-type', 'application/json').end(JSON.stringify(await promise));
  connection.destroy();
}).listen(${PORT});
`;

export interface Wish {
  readonly url?: string;
  /**
   * host:port to connect to by TLS without a client certificate; the result is the serial number of the
   * server's certificate.
   */
  readonly tls?: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Directory of the CA: api, peer or consul. */
  readonly ca?: string;
}

export interface Answer {
  /** HTTP status; 0 without a response, with the reason in `body`. */
  readonly status: number;
  readonly body: string;
}

export class ClientPod {
  readonly #namespace: Namespace;
  readonly #name: string;

  private constructor(namespace: Namespace, name: string) {
    this.#namespace = namespace;
    this.#name = name;
  }

  /** `secrets` maps the directory of each CA to the kubernetes.io/tls Secret whose ca.crt it holds. */
  static async start(
    namespace: Namespace,
    name: string,
    image: string,
    labels: Readonly<Record<string, string>>,
    secrets: Readonly<Record<string, string>>,
  ): Promise<ClientPod> {
    const directories = Object.entries(secrets);
    await namespace.apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, labels },
      spec: {
        terminationGracePeriodSeconds: 0,
        automountServiceAccountToken: false,
        securityContext: {
          runAsNonRoot: true,
          runAsUser: 65532,
          fsGroup: 65532,
          seccompProfile: { type: 'RuntimeDefault' },
        },
        containers: [
          {
            name: 'client',
            image,
            imagePullPolicy: 'IfNotPresent',
            args: ['-e', SCRIPT],
            securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
            volumeMounts: directories.map(([directory]) => ({
              name: directory,
              mountPath: `/secrets/${directory}`,
            })),
          },
        ],
        volumes: directories.map(([directory, secretName]) => ({
          name: directory,
          secret: { secretName, items: [{ key: 'ca.crt', path: 'ca.crt' }] },
        })),
      },
    });
    await eventually(`${name} listens`, RECOVERY_MS, () => namespace.httpGet(name, PORT, '/'));
    return new ClientPod(namespace, name);
  }

  async call(wish: Wish): Promise<Answer> {
    const path = `/${Buffer.from(JSON.stringify(wish)).toString('base64url')}`;
    return JSON.parse(await this.#namespace.httpGet(this.#name, PORT, path)) as Answer;
  }

  /** A busy server may refuse only after an attempt has counted as admitted. A server that admits strangers does so every time. */
  async assertNeedsCertificate(tls: string, ca: string): Promise<void> {
    await eventually(`${tls} refuses a client without a certificate`, CALL_MS, async () => {
      assert.match((await this.call({ tls, ca })).body, /CERTIFICATE_REQUIRED|ECONNRESET|closed/);
      return true;
    });
  }

  /** Calls the API and repeats the call until it succeeds, as a client would during a takeover. */
  api(url: string, token: string, wish: Wish = {}): Promise<string> {
    return eventually(`${wish.method ?? 'GET'} ${url} ends well`, RECOVERY_MS, async () => {
      const headers = { ...wish.headers, authorization: `Bearer ${token}` };
      const { status, body } = await this.call({ ...wish, url, headers, ca: 'api' });
      if (status !== 200) throw new Error(`${status} ${body}`);
      return body;
    });
  }

  async status(base: string, token: string): Promise<Status> {
    return JSON.parse(await this.api(`${base}/api/v1/status`, token)) as Status;
  }

  /** The records from an offset on that are committed on this logger now. */
  async log(base: string, token: string, from = 0): Promise<Row[]> {
    const { offsets } = await this.status(base, token);
    const rows: Row[] = [];
    for (let offset = from; offset < offsets.commit; offset = (rows.at(-1)?.offset ?? offset) + 1) {
      const limit = Math.min(PAGE_RECORDS, offsets.commit - offset);
      const text = await this.api(`${base}/api/v1/log?offset=${offset}&limit=${limit}`, token);
      const page = text.split('\n').filter((line) => line !== '');
      assert.ok(page.length > 0, `${base} gives no record at ${offset} below its commit ${offsets.commit}`);
      rows.push(...page.map((line) => JSON.parse(line) as Row));
    }
    return rows;
  }
}
