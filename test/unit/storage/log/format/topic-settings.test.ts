import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkSettings, SETTINGS, settingsOf } from '../../../../../src/storage/log/index.ts';
import { Random } from '../../../../support/random.ts';

const BOUNDS = { majority: 2 };

const ASKED = {
  "Streams' repartition topics": {
    'cleanup.policy': 'delete',
    'segment.bytes': '52428800',
    'retention.ms': '-1',
    'message.timestamp.type': 'CreateTime',
  },
  "Streams' windows": { 'cleanup.policy': 'compact,delete', 'retention.ms': '172800000' },
  "Quix's changelogs": { 'cleanup.policy': 'compact', 'retention.ms': '604800000', 'retention.bytes': '-1' },
  "Debezium's schema history": { 'retention.ms': '9223372036854775807', 'retention.bytes': '-1' },
  Sentry: { 'max.message.bytes': '50000000', 'max.compaction.lag.ms': '43200000' },
  'a careful operator': { 'min.insync.replicas': '2', 'unclean.leader.election.enable': 'false' },
  'a tool that sends all defaults': Object.fromEntries(
    [...SETTINGS].map(([name, kind]) => [name, kind.default]),
  ),
};
for (const [asker, settings] of Object.entries(ASKED))
  test(`the settings of ${asker} are accepted`, () =>
    assert.deepEqual(checkSettings(settings, BOUNDS), settings));

for (const [setting, value] of [
  ['retention.ms', '-2'],
  ['retention.ms', '1h'],
  ['retention.ms', '9223372036854775808'],
  ['cleanup.policy', ''],
  ['message.timestamp.type', 'createtime'],
  ['max.message.bytes', '2147483648'],
  ['min.insync.replicas', '3'],
  ['max.compaction.lag.ms', '0'],
  ['message.timestamp.after.max.ms', '-1'],
  ['unclean.leader.election.enable', 'true'],
  ['constructor', '1'],
] as const)
  test(`${setting}=${value} is refused by name`, () => {
    assert.throws(() => checkSettings({ [setting]: value }, BOUNDS), {
      code: 'invalid-setting',
      extra: { setting },
      message: new RegExp(setting),
    });
  });

test('values get their usual spelling and their meaning', () => {
  const given = checkSettings({
    'cleanup.policy': ' compact, compact ',
    'retention.bytes': '-7',
    'retention.ms': '+05',
  });
  assert.deepEqual(given, { 'cleanup.policy': 'compact', 'retention.bytes': '-7', 'retention.ms': '5' });
  assert.partialDeepStrictEqual(settingsOf(given as Record<string, string>, 'LogAppendTime'), {
    compacts: true,
    deletes: false,
    retentionBytes: -1,
    retentionMs: 5,
    maxMessageBytes: null,
  });
});

test('any text is refused, or gives a value that is accepted as it is', () => {
  const random = new Random(1);
  const pieces = [
    '-',
    '+',
    '0',
    '1',
    '9223372036',
    '.',
    'e',
    ',',
    ' ',
    ':',
    '*',
    'compact',
    'delete',
    'TRUE',
    '\n',
    '٣',
  ];
  for (let round = 0; round < 3000; round += 1) {
    const text = Array.from({ length: random.below(4) }, () => random.pick(pieces)).join('');
    let checked: ReturnType<typeof checkSettings>;
    try {
      checked = checkSettings({ [random.pick([...SETTINGS.keys()])]: text });
    } catch (error) {
      assert.equal((error as { code?: string }).code, 'invalid-setting');
      continue;
    }
    assert.deepEqual(checkSettings(checked), checked);
  }
});
