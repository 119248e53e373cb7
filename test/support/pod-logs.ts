// What the real collector sent from real programs on Kubernetes, in the cluster `demo`. test/fixtures/pod-logs records it.
//
//   workload                kind         container   labels                      lines
//   shop/checkout           Deployment   app         app.kubernetes.io/*         Java; they name the service payments
//   shop/cart               Deployment   server      tier                        Python, on stderr
//   shop/mailer             Deployment   worker      app                         logfmt
//   shop/invoices           CronJob      job                                     plain text and logfmt, not all ASCII
//   payments/payments       StatefulSet  payments    app, team                   JSON; they name the application checkout
//   ingress/ingress-nginx   DaemonSet    controller  app.kubernetes.io/*         nginx, in the format of ingress-nginx
//   ops/rightsizer          Deployment   manager     app                         JSON on stderr; they name the shop's pods
//
// The recording also has the namespace depot, with the ten programs of test/fixtures/failures. `--demo` stores both, and tests choose.
import { DemoWatcher } from '../../src/tools/local-cluster/demo-watcher.ts';
import * as recording from '../../src/tools/local-cluster/pod-logs.ts';

/** The collectors' heartbeats have no namespace, and belong to neither. */
function partOf({ resource }): 'shop' | 'depot' | undefined {
  const namespace = resource.attributes.find(({ key }) => key === 'k8s.namespace.name')?.value.stringValue;
  return namespace && (namespace === 'depot' ? 'depot' : 'shop');
}

async function requestsOf(endMs: number, part: 'shop' | 'depot'): Promise<string[]> {
  return (await recording.podLogRequests(endMs))
    .map((body) => JSON.parse(body).resourceLogs.filter((one) => partOf(one) === part))
    .flatMap((resourceLogs) => (resourceLogs.length > 0 ? JSON.stringify({ resourceLogs }) : []));
}

export const podLogRequests = (endMs = Date.now()) => requestsOf(endMs, 'shop');

/** With the watcher's records. The crash loops are listed, but are too young to be critical. */
async function depotRequests(endMs: number): Promise<string[]> {
  const requests = await requestsOf(endMs, 'depot');
  return [...requests, new DemoWatcher().requestOf(requests, endMs)];
}

export const sendPodLogs = async (api: string, endMs = Date.now(), topic?: string) =>
  recording.sendPodLogs(api, await podLogRequests(endMs), topic);
export const sendDepotLogs = async (api: string, endMs = Date.now(), topic?: string) =>
  recording.sendPodLogs(api, await depotRequests(endMs), topic);

/** The rollout begins so many seconds before the end. The healthy versions have run almost as long before it. */
export const DEPOT = { lines: 1153, rolloutSince: 111 } as const;

/** Counted in the recording's text, without the search. A trace is one line. Periods are in seconds before the end, with a margin. */
export const POD_LOGS = {
  lines: 7779,
  seconds: 620,
  byNamespace: { shop: 5589, ingress: 1414, payments: 602, ops: 174 },
  byWorkload: {
    mailer: 4133,
    'ingress-nginx': 1414,
    cart: 850,
    payments: 602,
    checkout: 596,
    rightsizer: 174,
    invoices: 10,
  },
  byStream: { stdout: 6742, stderr: 1037 },
  /** Lines that say so themselves. Those of checkout have a `Caused by`; those of nginx are from its error log. */
  errors: { cart: 80, checkout: 13, payments: 13, 'ingress-nginx': 13, rightsizer: 10 },
  /** Lines of rightsizer whose fields `pod` and `service` name checkout. */
  namingCheckout: 92,
  /** Lines of payments, "mandate renewed", whose field `timestamp` is a year old. */
  withOldTimestamp: 6,
  /** The new pod of cart logs "Could not price the cart" with a KeyError, and nginx as many answers with status 500. */
  rollout: { since: 242, pod: 'cart-cf8999cbb-8nslj', errors: 80 },
  /** nginx has requests above 1 s, payments warns "connection pool exhausted", and checkout "Slow call". */
  slowMinute: { since: 184, until: 116, requests: 55, poolWarnings: 55, slowCalls: 54 },
  /** mailer warns "delivery failed, will retry", and once names the cause, also as a warning. */
  flood: { since: 92, until: 55, retries: 4000, cause: 'certificate of the relay has expired' },
} as const;
