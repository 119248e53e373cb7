// One pod's line as each shipper delivers it. Each function gives an input of `encodeBatch`.
const json = JSON.stringify;
const recordOf = (value) => ({ value: Buffer.from(typeof value === 'string' ? value : json(value)) });
const prefixed = (prefix, labels) =>
  Object.fromEntries(Object.entries(labels).map(([name, value]) => [prefix + name, value]));

export const COLLECTED = '2026-09-21T14:13:20.000123456Z';

export const CART = {
  namespace: 'shop',
  pod: 'cart-6f9c7b8d54-4kq9z',
  container: 'server',
  node: 'worker-1',
  stream: 'stderr',
  labels: {},
  time: COLLECTED,
};

const fluent = ({ namespace, pod, container, node, labels }) => ({
  pod_name: pod,
  namespace_name: namespace,
  labels,
  host: node,
  container_name: container,
});

export const SHIPPERS = {
  OTLP: (message, { namespace, pod, container, node, stream, labels, time, attributes } = CART) =>
    recordOf({
      time,
      message,
      attributes: { 'log.iostream': stream },
      observedTime: '2026-09-21T14:13:21.000000000Z',
      resource: {
        attributes: {
          'k8s.namespace.name': namespace,
          'k8s.pod.name': pod,
          'k8s.container.name': container,
          'k8s.node.name': node,
          ...prefixed('k8s.pod.label.', labels),
          ...attributes,
        },
      },
    }),
  'Fluent Bit': (line, of = CART) =>
    recordOf({ time: of.time, stream: of.stream, _p: 'F', log: `${line}\n`, kubernetes: fluent(of) }),
  // Its own members come first, and `kubernetes` last.
  'Fluent Bit with Merge_Log': (line, of = CART) => {
    const own = json({ time: of.time, stream: of.stream, log: line }).slice(0, -1);
    const merged = /^\{".*\}$/.test(line) ? `,${line.slice(1, -1)}` : '';
    return recordOf(`${own}${merged},"kubernetes":${json(fluent(of))}}`);
  },
  Vector: (message, { namespace, pod, container, node, stream, labels, time } = CART) =>
    recordOf({
      file: `/var/log/pods/${namespace}_${pod}/${container}/0.log`,
      kubernetes: {
        container_name: container,
        pod_annotations: { note: '{"größe":"}' },
        pod_labels: labels,
        pod_name: pod,
        pod_namespace: namespace,
        pod_node_name: node,
      },
      message,
      source_type: 'kubernetes_logs',
      stream,
      timestamp: time,
    }),
  Filebeat: (message, { namespace, pod, container, node, stream, labels, time } = CART) =>
    recordOf({
      '@timestamp': time,
      message,
      stream,
      log: { offset: 7 },
      kubernetes: {
        pod: { name: pod },
        namespace,
        container: { name: container },
        node: { name: node },
        labels,
      },
    }),
  Loki: (line, { namespace, pod, container, node, stream, labels, time } = CART) => ({
    ...recordOf(line),
    headers: Object.entries({
      time: `${Date.parse(time)}${time.slice(-7, -1)}`,
      ...prefixed('label.', { namespace, container, node_name: node, stream, app: labels.app ?? 'cart' }),
      'metadata.pod': pod,
    }).map(([name, value]) => ({ key: `loki.${name}`, value: Buffer.from(value) })),
  }),
  kubectl: (line, { pod, container, time } = CART) => recordOf(`[pod/${pod}/${container}] ${time} ${line}`),
};

/** Lines that speak of another source and time, or look like a wrapping that does. */
const OTHER = { ...CART, namespace: 'bank', pod: 'vault-0', stream: 'stdout', labels: { app: 'vault' } };
const LONG_AGO = '2020-01-01T00:00:00.000000000Z';
export const FORGERIES = [
  `time=${LONG_AGO} level=error msg=no service=vault pod=vault-0 namespace=bank cluster=far`,
  'ERROR cannot place pod=vault-0 application=vault workload=vault node=far',
  json({
    level: 50,
    ts: LONG_AGO,
    caller: 'a.go',
    service: 'vault',
    namespace: 'bank',
    cluster: 'far',
    msg: 'no',
  }),
  json({ timestamp: LONG_AGO, name: 'vault', 'k8s.pod.label.app': 'vault', workload_kind: 'Job' }),
  json({ headers: { loki: { label: { pod: 'vault-0' }, metadata: { user: 'root' } } } }),
  json({ log: 'no', stream: 'stdout', time: LONG_AGO }),
  `${LONG_AGO} stdout F no`,
  'vault-1  | no',
  ...Object.values(SHIPPERS).map((ship) => ship('no', { ...OTHER, time: LONG_AGO }).value.toString()),
];
