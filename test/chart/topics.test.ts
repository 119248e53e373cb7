import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SETTINGS } from '../../src/storage/log/format/topic-settings.ts';
import { PARTITIONS_MAX, TOPIC_PARTITIONS_MAX } from '../../src/storage/log/index.ts';
import { checkSettings, parseDeclaredTopics } from '../../src/storage/operations/index.ts';
import { render } from '../support/tools.ts';

const rendered = async (topics: unknown[]) => render({ values: { logger: { topics } } });
const MESSAGE_BYTES = 2 ** 31 - 1;

test('a logger accepts the declared topics as the chart writes them', async () => {
  const settings = {
    'retention.ms': 604800000000,
    'retention.bytes': null,
    'max.message.bytes': MESSAGE_BYTES,
  };
  const objects = await rendered(['plain', { name: 'audit', partitions: TOPIC_PARTITIONS_MAX, settings }]);
  const file = objects.find(({ metadata }) => metadata.name.endsWith('-topics')) as unknown as {
    data: { 'topics.json': string };
  };
  const [plain, audit] = parseDeclaredTopics(file.data['topics.json']);
  assert.deepEqual([plain?.name, audit?.partitions], ['plain', TOPIC_PARTITIONS_MAX]);
  assert.deepEqual(checkSettings(audit?.settings ?? {}, { majority: 2 }), {
    'max.message.bytes': String(MESSAGE_BYTES),
    'retention.bytes': null,
    'retention.ms': '604800000000',
  });
});

/** For settings that are empty by default. */
const EXAMPLES = {
  'budget.topic': 'pods',
  'search.pattern': '^(?<level>[A-Z]+) ',
  'search.timezone': 'Europe/Berlin',
};

test('the chart takes every setting that has an effect', async () => {
  const effective = [...SETTINGS].filter(([, { hasEffect }]) => hasEffect);
  const texts = Object.fromEntries(effective.map(([name, kind]) => [name, kind.default || EXAMPLES[name]]));
  await rendered([
    { name: 'texts', settings: texts },
    { name: 'number', settings: { 'min.cleanable.dirty.ratio': 0.1 } },
  ]);
});

const REFUSED: Record<string, [unknown[], RegExp]> = {
  'a pattern without a budget': [[{ name: 'a.*' }], /needs the setting budget\.bytes/],
  'a name twice': [['a', { name: 'a' }], /"a" twice/],
  'too many partitions': [
    ['a', ...Array.from({ length: PARTITIONS_MAX / 500 }, (_, at) => ({ name: `b${at}`, partitions: 500 }))],
    /at most 16000 partitions/,
  ],
  'partitions of the default topic': [[{ name: 'distributed-logger', partitions: 2 }], /default topic/],
  'an unknown setting': [[{ name: 'a', settings: { 'retention.days': 1 } }], /retention\.days/],
  'a duration with an unknown unit': [
    [{ name: 'a', settings: { 'retention.ms': '7 weeks' } }],
    /retention\.ms/,
  ],
  'a ratio above 1': [[{ name: 'a', settings: { 'min.cleanable.dirty.ratio': 2 } }], /dirty\.ratio/],
  'a size that Kafka refuses too': [
    [{ name: 'a', settings: { 'max.message.bytes': MESSAGE_BYTES + 1 } }],
    /max\.message\.bytes/,
  ],
};
for (const [what, [topics, message]] of Object.entries(REFUSED))
  test(`the chart refuses ${what}`, () => assert.rejects(rendered(topics), message));
