import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STDERR, STDOUT } from '../../../../src/pod-logs/collector/format.ts';
import { addressOf, namesOf, Source } from '../../../../src/pod-logs/collector/source.ts';
import { OPT_OUT } from '../../../../src/pod-logs/shipping/pod-source.ts';
import { topic } from '../../../simulation/collector/node.ts';

const TIME = { seconds: 1, nanos: 0 };
const lineOf = (text: string) => ({ ...TIME, text, start: 0, end: 1 });

function setUp(pod: string, container: string, changes = {}) {
  const [texts, losses] = [[], []];
  const policy = {
    settings: {
      clusterName: '',
      rateLimits: [],
      namespace: 'logs',
      loggers: { namespace: 'logs', name: 'dlog' },
    },
    nodeName: 'node-1',
    podName: 'collector-a',
    excludedIn: () => () => false,
    mask: (text) => text,
    onLoss: (_, loss) => losses.push(loss),
    ...changes,
  };
  const source = new Source(namesOf(`${pod}_uid/${container}/0.log`), true, policy as never, ({ text }) =>
    texts.push(text),
  );
  source.identify({});
  return { source, texts, losses };
}

test('what a logger has stored is not collected again, and the same text of others is', () => {
  const start = '{"level":30,"time":1,"id":"a",';
  const lines = [
    [STDOUT, `${start}"offset":1,"epoch":1,"msg":"Received x"}`],
    [STDOUT, 'the rest of a long record"}'],
    [STDOUT, `${start}"event":"audit","user":"ann","storedIn":"audit"}`],
    [STDOUT, `${start}"event":"audit","user":"ann"}`],
    [STDERR, 'FATAL ERROR: out of memory'],
  ] as const;
  const kept = (pod: string, container: string) =>
    lines.flatMap(([stream, text], at) => (setUp(pod, container).source.keeps(stream, text) ? [at] : []));
  assert.deepEqual(kept('logs_dlog-0', 'logger'), [3, 4]);
  assert.deepEqual(kept('shop_dlog-0', 'logger'), [1, 2, 3, 4]);
  assert.deepEqual(kept('logs_other-0', 'logger'), [1, 2, 3, 4]);
  assert.deepEqual(kept('logs_dlog-0', 'sidecar'), [0, 1, 2, 3, 4]);
});

test('the heartbeat of the node’s former collector is not sent, and an application’s is an ordinary line', () => {
  const beat = '{"level":30,"time":1,"id":"collector","event":"heartbeat"}';
  const result = (pod: string, container: string) => {
    const { source, texts } = setUp(pod, container);
    return [source.keeps(STDOUT, beat), texts.length];
  };
  assert.deepEqual(result('logs_collector-a', 'collector'), [false, 1]);
  assert.deepEqual(result('logs_collector-b', 'collector'), [false, 0]);
  assert.deepEqual(result('shop_web', 'app'), [true, 0]);
});

test('a pod that opts out while its lines are held back sends neither those nor a notice', () => {
  const { source, texts, losses } = setUp('shop_web', 'app');
  source.onRecord(STDOUT, lineOf('before'));
  source.identify({ [OPT_OUT]: 'false' });
  source.onRecord(STDOUT, lineOf('held'));
  source.onLoss({ reason: 'deleted', message: 'gone', bytes: 1 }, TIME);
  assert.deepEqual([texts, losses, source.keeps(STDOUT, 'later')], [['before'], [], false]);
});

test('a record is masked before it is cut', () => {
  const { source, texts } = setUp('shop_web', 'app', { mask: (text) => text.replace('hunter2', '***') });
  source.onRecord(STDOUT, lineOf(`${'\x01'.repeat(128 * 1024 - 3)}hunter2${'\x01'.repeat(100_000)}`));
  assert.deepEqual(
    texts.map((text) => text.replaceAll('\x01', '')),
    ['***', ''],
  );
});

test('the loggers can tell the requests of each node and cluster apart', () => {
  const senders = [
    ['a', 'one'],
    ['a', 'two'],
    ['b', 'one'],
  ].map(
    ([clusterName, nodeName]) =>
      addressOf(topic('pods'), { settings: { clusterName }, nodeName } as never).sender,
  );
  assert.equal(new Set(senders).size, 3);
});
