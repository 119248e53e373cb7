// Decides who reaches Prometheus and Alertmanager, which listen on 127.0.0.1 in the same pod. Neither checks the host name, so any web
// site could read them through a forwarded port (DNS rebinding). Alertmanager's own login needs a password hash, which no manifest can
// generate, so the guard recognizes the pods that send alerts by their addresses.
import { readFile } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import { isIPv6 } from 'node:net';
import { pipeline } from 'node:stream';

const LOOPBACK = '127.0.0.1';
const PROMETHEUS = { port: 9090, innerPort: 19090 };
const ALERTMANAGER = { port: 9093, innerPort: 19093 };
const LOCAL_HOST = /^(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$/i;
/** The alert sender, and the vmalert of docs/how-to/alert.md. */
const SENDERS = [
  'app.kubernetes.io/name=distributed-logger,app.kubernetes.io/component=alerts',
  'app.kubernetes.io/name=vmalert',
];
const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
/** However many requests arrive, Kubernetes is asked at most this often. */
const LIST_INTERVAL_MS = 1000;
const LIST_TIMEOUT_MS = 3000;

/** `refusalOf` gives the reason why a request may not pass, or null. */
export function createGuard(innerPort, refusalOf) {
  return createServer(async (incoming, response) => {
    const refusal = await refusalOf(incoming);
    if (refusal !== null) return refuse(response, 403, refusal);
    const { method, url: path, headers } = incoming;
    const outgoing = request({ host: LOOPBACK, port: innerPort, method, path, headers }, (answer) => {
      response.writeHead(answer.statusCode, answer.headers);
      pipeline(answer, response, () => {});
    });
    outgoing.on('error', (error) => {
      if (!response.headersSent) refuse(response, 502, error.message);
    });
    response.once('close', () => outgoing.destroy());
    incoming.pipe(outgoing);
  });
}

function refuse(response, status, reason) {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`guard: ${reason}\n`);
}

/** For port-forwards. A browser names the page in Origin if it writes, or if another site wants to read the response. */
export function refuseOtherSites({ headers: { host = '', origin } }) {
  if (!LOCAL_HOST.test(host)) return 'use the name localhost';
  return origin === undefined || origin === `http://${host}` ? null : 'pages of other sites have no access';
}

/** For the pod's own address. `listPods` takes a label selector. */
export function refuseOtherPods(listPods, intervalMs = LIST_INTERVAL_MS) {
  let addresses = [];
  let listing;
  let nextListMs = 0;
  async function list() {
    nextListMs = Number.POSITIVE_INFINITY;
    try {
      addresses = (await Promise.all(SENDERS.map(listPods))).flat().flatMap(addressesOf);
    } catch (error) {
      // The last list stays, because alerts matter most while the cluster has trouble.
      console.error(`guard: cannot list the pods: ${error.message}`);
    }
    nextListMs = performance.now() + intervalMs;
  }
  return async ({ socket: { remoteAddress } }) => {
    if (performance.now() >= nextListMs) listing = list();
    await listing;
    return addresses.includes(remoteAddress)
      ? null
      : `${remoteAddress} is not the address of an alert sender or a vmalert in this namespace`;
  };
}

/** Other pods may have the address of a pod that has ended, or that uses its node's network. */
const addressesOf = ({ spec, status }) =>
  spec.hostNetwork || ['Succeeded', 'Failed'].includes(status.phase)
    ? []
    : (status.podIPs ?? []).map(({ ip }) => ip);

async function listOwnPods(labelSelector) {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  const namespace = await readFile(`${ACCOUNT}/namespace`, 'utf8');
  const token = await readFile(`${ACCOUNT}/token`, 'utf8');
  const server = `https://${isIPv6(host) ? `[${host}]` : host}:${port}`;
  const query = new URLSearchParams({ labelSelector });
  const response = await fetch(`${server}/api/v1/namespaces/${namespace}/pods?${query}`, {
    headers: { authorization: `Bearer ${token}` },
    signal: AbortSignal.timeout(LIST_TIMEOUT_MS),
  });
  const { items, message } = await response.json();
  if (!response.ok) throw new Error(message);
  return items;
}

if (import.meta.main) {
  for (const { port, innerPort } of [PROMETHEUS, ALERTMANAGER])
    createGuard(innerPort, refuseOtherSites).listen(port, LOOPBACK);
  createGuard(ALERTMANAGER.innerPort, refuseOtherPods(listOwnPods)).listen(ALERTMANAGER.port, process.env.POD_IP);
  // A container's first process ignores signals for which it has no handler.
  process.on('SIGTERM', () => process.exit());
}
