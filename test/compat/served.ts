// The part of a version's public surface that its running programs show. Two loggers and a producer go through the same calls in
// every version. Each list has one line for each thing that a program may rely on.
import { runCli } from '../support/cli.ts';
import { eventually } from '../support/eventually.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers, type Owner } from '../support/loggers.ts';
import { linesOf, PodStory, storyRequestOf } from '../support/pod-story.ts';
import { startProducer } from '../support/producer-process.ts';
import type { Version } from './versions.ts';

export type Served = Record<'routes' | 'answers' | 'dlog' | 'metrics', string[]>;

/** The path of each field of a JSON value, and its type unless it is null. */
function fieldsOf(value: unknown, path: string): string[] {
  if (value === null) return [path];
  if (Array.isArray(value)) return [path, ...value.flatMap((item) => fieldsOf(item, `${path}[]`))];
  if (typeof value !== 'object') return [path, `${path}: ${typeof value}`];
  return [path, ...Object.entries(value).flatMap(([name, inner]) => fieldsOf(inner, `${path}.${name}`))];
}

const rowsIn = (text: string): unknown[] =>
  text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));

interface Schema {
  readonly $ref?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly contentSchema?: Schema;
  readonly oneOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly enum?: readonly unknown[];
}

interface Body {
  readonly content?: Readonly<Record<string, { readonly schema?: Schema }>>;
}

interface Operation {
  readonly operationId: string;
  readonly parameters?: readonly { readonly name: string; readonly in: string; readonly schema: Schema }[];
  readonly requestBody?: Body;
  readonly responses: Readonly<Record<string, Body>>;
}

/** From the OpenAPI document, which also has the fields that only some states show. */
async function routesOf(api: string): Promise<string[]> {
  const { paths, components } = (await (await fetch(`${api}/docs/json`)).json()) as {
    paths: Record<string, Record<string, Operation>>;
    components: { schemas: Record<string, Schema> };
  };
  const within = (given: Schema | undefined, path: string): string[] => {
    const schema = given?.$ref ? components.schemas[given.$ref.replace(/.*\//, '')] : given;
    if (schema === undefined) return [path];
    return [
      path,
      ...(schema.enum ?? []).map((value) => `${path}=${value}`),
      ...Object.entries(schema.properties ?? {}).flatMap(([name, inner]) => within(inner, `${path}.${name}`)),
      ...(schema.contentSchema ? within(schema.contentSchema, path) : []),
      ...(schema.items ? within(schema.items, `${path}[]`) : []),
      ...[...(schema.oneOf ?? []), ...(schema.anyOf ?? [])].flatMap((inner) => within(inner, path)),
    ];
  };
  const inBody = ({ content = {} }: Body, path: string): string[] =>
    Object.entries(content).flatMap(([type, { schema }]) => within(schema, `${path} ${type} `));
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).flatMap(
      ([method, { operationId, parameters = [], requestBody = {}, responses }]) => {
        const route = `${method.toUpperCase()} ${path}`;
        return [
          route,
          `${route} is ${operationId}`,
          ...parameters.flatMap((one) => within(one.schema, `${route} ${one.in} ${one.name}`)),
          ...inBody(requestBody, `${route} takes`),
          ...Object.entries(responses).flatMap(([status, body]) =>
            Number(status) < 400 ? inBody(body, `${route} ${status}`) : [],
          ),
        ];
      },
    ),
  );
}

const JSON_BODY = { 'content-type': 'application/json' };
const STAMP = { 'producer-id': '7', 'producer-epoch': '0', 'producer-seq': '0' };
/** Header fields that belong to the API, not to HTTP's framing. */
const OWN_FIELDS = /^(log-|location$|allow$|accept-post$)/;

type Call = readonly [call: string, body?: unknown, headers?: Readonly<Record<string, string>>];

const COLLECTED = {
  resource: {
    attributes: Object.entries({
      namespace: 'shop',
      pod: 'cart-0',
      statefulset: 'cart',
      container: 'app',
    }).map(([name, stringValue]) => ({ key: `k8s.${name}.name`, value: { stringValue } })),
  },
  scopeLogs: [{ logRecords: [{ body: { stringValue: 'level=error msg=collected pod=other' } }] }],
};

const EXIT = {
  level: 'error',
  reason: 'Error',
  msg: 'Error: Container app exited with code 1',
  exit_code: 1,
  restart_count: 3,
};
const CRASH = {
  ...COLLECTED,
  scopeLogs: [
    {
      logRecords: [
        {
          body: { stringValue: JSON.stringify(EXIT) },
          attributes: [{ key: 'log.iostream', value: { stringValue: 'event' } }],
        },
      ],
    },
  ],
};

/** Today's list has a crash only from the watcher's record, which names the run whose lines are the cause. */
const CRASH_VERDICT = JSON.parse(
  storyRequestOf(
    linesOf([
      new PodStory('cart', Date.now(), { kind: 'StatefulSet' }).writes(6, 'panic: no rates').exits(5, 1),
    ]),
  ),
).resourceLogs;

/** As the watchers of both versions record it. */
const STATE = linesOf([new PodStory('ledger', Date.now()).unscheduled(60).is(0, 'unscheduled')]);

const DOWN = new PodStory('mailer', Date.now()).isDown(0).lines;

const SERVED = new PodStory('gateway', Date.now()).writes(0, 'info: served after 12ms {"status":503}').lines;
const TOOK = encodeURIComponent(String.raw`/after (?<took>\d+)ms/`);

const ORDERED = new PodStory('orders', Date.now()).writes(
  0,
  'stored Order(id=7, city=oslo)',
  "KeyError: 'CHF'",
);
const MANY_GROUPS = Array.from({ length: 33 }, (_, at) => `(?<g${at}>o?)`).join('');

const CALLS: readonly Call[] = [
  [
    'POST /api/v1/log',
    [
      { key: 'k', value: 'a' },
      { keyBase64: '/w==', base64: '/w==' },
    ],
    STAMP,
  ],
  ['POST /api/v1/log', ['gap'], { ...STAMP, 'producer-seq': '9' }],
  ['POST /api/v1/log', ['a', { wrong: 1 }]],
  ['POST /api/v1/log', ['a'], { 'content-type': 'image/png' }],
  ['DELETE /api/v1/log'],
  ['GET /api/v1/log?offset=0&limit=2&wait=1s&consistency=linearizable'],
  ['GET /api/v1/log?offset=earliest'],
  ['GET /api/v1/log?offset=latest'],
  ['GET /api/v1/log?offset=999999'],
  ['GET /api/v1/log?limt=1'],
  ['GET /api/v1/offsets?timestamp=0'],
  ['GET /api/v1/producers/7'],
  ['GET /api/v1/status?wait=1s&epoch-above=0'],
  ['GET /api/v1/stats?since=9999999999999'],
  ['GET /api/v1/history'],
  ['GET /api/v1/members'],
  ['PUT /api/v1/members', { ids: null }],
  ['POST /api/v1/leader/transfer', { to: 'nobody' }],
  ['POST /api/v1/register/rebuild'],
  ['PUT /api/v1/topics/orders'],
  ['POST /api/v1/topics/orders/log', [{ value: null, headers: [{ key: 'k', value: 'v' }] }], STAMP],
  ['PUT /api/v1/groups/billing/offsets/orders', { offset: 0 }],
  ['GET /api/v1/topics/orders/log?group=billing'],
  ['GET /api/v1/topics/orders/producers/7'],
  ['GET /api/v1/topics'],
  ['GET /api/v1/groups'],
  ...['/livez', '/readyz', '/leaderz', '/'].map((path): Call => [`GET ${path}`]),
  ['PUT /api/v1/topics/parted', { partitions: 2, settings: { 'message.timestamp.type': 'CreateTime' } }],
  ['PATCH /api/v1/topics/parted', { settings: { 'retention.ms': -1 } }],
  ['POST /api/v1/topics/parted/log?partition=1', [{ value: 'a', createTime: 1 }]],
  ['GET /api/v1/topics/parted/log?partition=1'],
  ['DELETE /api/v1/topics/parted/records?partition=1&below=1'],
  ['POST /api/v1/lines', { level: 'error', msg: 'found' }, { 'content-type': 'text/plain' }],
  ['POST /v1/logs', { resourceLogs: [{ scopeLogs: [{ logRecords: [{ body: { stringValue: 'a' } }] }] }] }],
  ['GET /api/v1/search?q=found'],
  ['GET /api/v1/search?q=('],
  ['GET /api/v1/search/counts?q=found&since=1h'],
  ['GET /api/v1/search/values?q=found&field=level'],
  ['DELETE /api/v1/groups/nobody'],
  ['GET /api/v1/search?q=found&topic=*&sort=time&fields=true&highlight=true'],
  ['GET /api/v1/search/context?offset=0&before=1&after=1'],
  ['GET /api/v1/search/counts?q=found&by=level'],
  ['GET /api/v1/search/fields?q=found'],
  ['GET /api/v1/search/stats?q=found&by=level&buckets=2'],
  ['POST /api/v1/backups'],
  [
    'POST /loki/api/v1/push',
    { streams: [{ stream: { app: 'a' }, values: [['1000000000000000000', 'n=1']] }] },
  ],
  ['GET /loki/api/v1/query?query=vector(1)'],
  ['GET /loki/api/v1/drilldown-limits'],
  ...[
    'query_range',
    'labels',
    'label/app/values',
    'index/stats',
    'index/volume',
    'detected_labels',
    'detected_fields',
  ].map((route): Call => [`GET /loki/api/v1/${route}?query={app="a"}&start=999999999&end=1000000001`]),
  ['PUT /api/v1/topics/pods', { settings: { 'otlp.format': 'line', 'budget.bytes': 64 * 1024 * 1024 } }],
  ['POST /v1/logs', { resourceLogs: [COLLECTED] }, { 'dlog-topic': 'pods.{namespace}' }],
  ['POST /otlp/v1/logs', { resourceLogs: [COLLECTED] }],
  ['GET /api/v1/topics/pods.shop'],
  ['GET /api/v1/topics/pods.shop/log'],
  ['GET /api/v1/topics?usage=true'],
  ['GET /api/v1/search?q=workload:cart&topic=pods*&fields=true&consistency=linearizable'],
  ['GET /api/v1/search?q=worklaod:cart&topic=pods*'],
  ['GET /api/v1/search/patterns?topic=pods*&since=1h&compare=previous'],
  ['GET /api/v1/topics/pods.shop/search/context?offset=0'],
  ['GET /api/v1/search/changes?topic=pods*&since=1h'],
  ['GET /api/v1/search?q=namespace:shpo&topic=pods*'],
  ['GET /api/v1/search?q=pod:other&topic=pods*'],
  ['GET /loki/api/v1/labels?topic=pods*'],
  ['PATCH /api/v1/topics/pods.shop', { settings: { 'managed.by': 'user' } }],
  ['GET /api/v1/erasure'],
  ['POST /api/v1/erasure?topic=*'],
  [
    'POST /v1/logs',
    { resourceLogs: [CRASH, ...CRASH_VERDICT] },
    { 'dlog-topic': 'pods.{namespace}', 'dlog-sender': 'node-1' },
  ],
  ['GET /api/v1/search/trouble?topic=pods*&q=namespace:shop&limit=5&maxAge=1s'],
  ['GET /api/v1/search/trouble?maxAge=1h'],
  ['GET /api/v1/erasure/plan?topic=parted'],
  ['GET /api/v1/erasure/plan?topic=orders'],
  ['GET /api/v1/erasure/plan?topic=orders&partition=0&from=0&through=0'],
  ['POST /v1/logs', JSON.parse(storyRequestOf(STATE)), { 'dlog-topic': 'pods.{namespace}' }],
  ['GET /api/v1/search/trouble?topic=pods*&q=workload:ledger'],
  ['POST /api/v1/lines', { msg: 'SocketTimeoutException' }, { 'content-type': 'text/plain' }],
  ['GET /api/v1/search?q=TimeoutException'],
  ['GET /api/v1/search?q=1)+no+table'],
  ['GET /api/v1/status?inspect=true'],
  ['POST /v1/logs', JSON.parse(storyRequestOf(SERVED)), { 'dlog-topic': 'pods.{namespace}' }],
  ['GET /api/v1/search?topic=pods*&q=status:503&fields=true'],
  [`GET /api/v1/search?topic=pods*&fields=true&q=${TOOK}`],
  [`GET /api/v1/search/stats?topic=pods*&field=took&by=status&q=${TOOK}`],
  [
    'PUT /api/v1/topics/remote-pods.prod',
    { settings: { 'otlp.format': 'line', 'budget.bytes': 64 * 1024 * 1024 } },
  ],
  [
    'POST /v1/logs',
    JSON.parse(storyRequestOf(ORDERED.lines)),
    { 'dlog-topic': 'remote-pods.prod.{namespace}' },
  ],
  ['GET /api/v1/topics/remote-pods.prod.shop'],
  ['GET /api/v1/search?topic=remote-pods.*&q=city:=oslo&fields=true'],
  ['GET /api/v1/search?topic=remote-pods.*&q=level:error'],
  [`GET /api/v1/search?topic=remote-pods.*&q=${encodeURIComponent(`/stored${MANY_GROUPS}/`)}`],
  ['GET /api/v1/search/trouble?topic=pods*&topic=remote-pods.*&q=cluster:*'],
  ['GET /api/v1/search?topic=pods*&highest=status&fields=true'],
  [`GET /api/v1/search?topic=pods*&lowest=took&q=${TOOK}`],
  ['GET /api/v1/search?topic=pods*&highest=status&lowest=status'],
  ['GET /api/v1/search/stats?topic=pods*&by=workload&distinct=pod&share=level:error&sort=share&buckets=2'],
  ['POST /v1/logs?nodes=true', { resourceLogs: [] }],
  ['POST /v1/logs', JSON.parse(storyRequestOf(DOWN)), { 'dlog-topic': 'pods.{namespace}' }],
  ['GET /api/v1/search/trouble?topic=pods*&q=workload:mailer'],
  ['GET /api/v1/search?topic=pods*&q=workload:mailer&podStates=true&fields=true'],
  ['GET /api/v1/search?q=workload:cart&fields=true', undefined, { prefer: 'return=minimal' }],
  ['GET /api/v1/search/stats?topic=pods*&by=workload&storedSince=15m'],
  ['GET /api/v1/search?topic=pods*&q=NOT+worklaod:cart'],
  ['GET /api/v1/topics/parted/log'],
  ['POST /api/v1/log', [{ value: 'a', createTime: 1 }]],
  ['POST /api/v1/erasure/lines/plan', { lines: [] }],
  ['POST /api/v1/erasure/lines', { lines: [{ topic: 'pods.shop' }] }],
];

async function answerTo(api: string, [call, body, headers]: Call, name: string): Promise<string[]> {
  const [method = '', path] = call.split(' ');
  const sent =
    body === undefined
      ? { headers: { ...headers } }
      : { headers: { ...JSON_BODY, ...headers }, body: JSON.stringify(body) };
  const answer = await fetch(`${api}${path}`, { method, redirect: 'manual', ...sent });
  const text = await answer.text();
  if (answer.status === 404) return [];
  const type = answer.headers.get('content-type')?.split(';')[0] ?? '';
  const rows = type.endsWith('json') ? rowsIn(text) : [];
  return [
    `${answer.status} ${type}`,
    ...[...answer.headers.keys()].filter((field) => OWN_FIELDS.test(field)),
    ...rows.flatMap((row) => fieldsOf(row, 'body')),
    ...(answer.status >= 400 ? [`code ${(rows[0] as { code: string }).code}`] : []),
  ].map((line) => `${name}: ${line}`);
}

const COMMANDS = [
  'status',
  'members',
  'produce a',
  'tail --from 0',
  'tail --from x',
  'transfer nobody',
  'topics',
  'groups',
  'history',
  'health',
  'version',
  '--version',
  'topics describe orders',
  'search found',
  'search found --count',
  'stats found --by level',
  'fields found',
  'search --namespace shop sts/cart',
  'patterns collected',
  'topics usage',
  'logs -n shop sts/cart -c app --tail 1',
  'patterns -n shop --changed',
  'erase parted --yes',
  'erase',
  'trouble -n shop',
  'logs -n shop -i collected -e nothing -E proxy --all-containers=true',
  'erase orders --through 0 --yes',
  'erase mistyped --yes',
  'logs -n shop --exclude-pod ledger',
  String.raw`stats -n shop /(?<took>\d+)ms/ --field took --by status`,
  'logs --from-cluster prod -n shop',
  'trouble -A',
  'search -n shop --highest status',
  'stats -n shop --by workload --distinct pod --share level:error',
  'erase --matching city:=oslo --topic remote-pods.* --since 1h',
  'erase --matching city:=oslo --topic remote-pods.* --since 1h --yes',
  'erase --matching absent --yes',
  'tail --topic parted --partition 1 --from earliest',
];

async function dlogAnswers({ dlog }: Version, api: string): Promise<string[]> {
  const lines: string[] = [];
  for (const command of COMMANDS) {
    const { code, output, errors } = await runCli([...command.split(' '), '--json', '--url', api], {
      main: dlog,
    });
    const fields = rowsIn(code === 0 ? output : errors).flatMap((row) => fieldsOf(row, 'output'));
    lines.push(...[`exits with ${code}`, ...fields].map((line) => `dlog ${command}: ${line}`));
  }
  return lines;
}

/** Labels whose values are fixed words or bounds. */
const FIXED_LABELS = ['le', 'code', 'reason', 'result', 'change', 'use', 'direction'];

/**
 * Names, types and labels. Which series exist depends on chance, so of a release only those count that it shows at 0 from the
 * start or in every run.
 */
function metricsIn(text: string, onlyCertain: boolean): string[] {
  return text.split('\n').flatMap((line) => {
    if (line.startsWith('# TYPE ')) return [line.slice('# TYPE '.length)];
    const [, name = '', labels = '', value] = /^(distributed_logger_\w+)\{(.*)\} (\S+)$/.exec(line) ?? [];
    if (onlyCertain && value !== '0' && BY_CHANCE.test(name)) return [];
    return [...labels.matchAll(/(\w+)="(.*?)"/g)].flatMap(([, label = '', word]) => [
      `${name}{${label}}`,
      ...(FIXED_LABELS.includes(label) && (value === '0' || !onlyCertain || label === 'le')
        ? [`${name}{${label}=${word}}`]
        : []),
    ]);
  });
}

/** Count what goes wrong. */
const BY_CHANCE = /disconnects|missed|retries|failures/;

/** Null if the first leadership has not lasted, as on a busy machine, because that changes the answers. */
export async function servedBy(
  owner: Owner,
  version: Version,
  consulUrls: readonly string[],
): Promise<Served | null> {
  const isRelease = version.name !== undefined;
  const loggers = await Loggers.start(owner, {
    consulUrls,
    count: 2,
    kafka: true,
    main: version.logger,
    // The lowest documented limit.
    ...(!isRelease && { environment: { DLOG_MAX_PENDING_BYTES: '1048576' } }),
  });
  const leader = await loggers.inSync();
  const [follower] = loggers.others(leader) as [LoggerProcess];
  const answers = await answerTo(follower.api, ['POST /api/v1/log', ['a']], 'POST at a follower');
  for (const [at, call] of CALLS.entries())
    answers.push(...(await answerTo(leader.api, call, `${at} ${call[0]}`)));
  const producer = await startProducer(owner, [leader.api], 1, version.producer);
  const dlog = await dlogAnswers(version, leader.api);
  const scrape = async (url: string): Promise<string[]> => {
    const answer = await eventually(`${url} listens`, () => fetch(`${url}/metrics`).catch(() => null));
    return metricsIn(await answer.text(), isRelease);
  };
  const metrics = [
    ...(await scrape(leader.api)),
    ...(await scrape(`http://${producer}`)).map((line) => `producer ${line}`),
  ];
  if ((await (await loggers.inSync()).status())?.epoch !== 1) return null;
  return { routes: await routesOf(leader.api), answers, dlog, metrics };
}
