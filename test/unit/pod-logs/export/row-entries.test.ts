// A query must select the same lines in the table as in the log.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { batchesOf, encodeBatch, stampTime } from '../../../../src/common/batch/index.ts';
import { POD_STATE_LABEL } from '../../../../src/common/contract/pod-states.ts';
import { fileAt } from '../../../../src/pod-logs/export/files.ts';
import { findLines } from '../../../../src/pod-logs/export/index.ts';
import { entryIn } from '../../../../src/pod-logs/export/row-entries.ts';
import { StoredFile } from '../../../../src/pod-logs/export/stored-file.ts';
import {
  Records,
  readingOf,
  readingSettingsOf,
  visibleFieldsOf,
} from '../../../../src/pod-logs/search/entries.ts';
import { queryWithGroupsOf } from '../../../../src/pod-logs/search/filter/named-groups.ts';
import { podOf, randomLines, storedLines } from '../../../support/collected-lines.ts';
import { NOON_MS } from '../../../support/format-lines.ts';
import { Random, SEED } from '../../../support/random.ts';
import { exportedLog, TABLE, targetOf } from './table.ts';

const json = JSON.stringify;
const text = (key: string, stringValue: string) => ({ key, value: { stringValue } });
const EVENT = { attributes: [text('log.iostream', 'event')] };
const POD = podOf('shop', 'cart-0');
const TAGS = { key: 'tags', value: { arrayValue: { values: [{ stringValue: 'a' }, { stringValue: 'b' }] } } };
const SPECIAL = [
  [POD, json({ level: 'warn', msg: 'BackOff: user 4711', object: 'Pod/cart-0', reason: 'BackOff' }), EVENT],
  [{ 'k8s.cluster.name': 'east' }, json({ level: 'info', msg: 'Rebooted', object: 'Node/n' }), EVENT],
  [{}, json({ level: 'info', msg: 'Rebooted', object: 'Node/n' }), EVENT],
  [{ ...POD, [`k8s.pod.label.${POD_STATE_LABEL}`]: 'true' }, json({ msg: '4711', pod_state: 'x' }), EVENT],
  [
    POD,
    json({ level: 'info', attributes: { user: 'own' } }),
    { severityNumber: 9, attributes: [text('user', 'u')] },
  ],
  [POD, 'tagged', { attributes: [TAGS] }],
  [{ 'service.name': 'mailer' }, 'key=mailer stream=orders service=other', { attributes: [] }],
  [POD, json({ headers: { host: 'a.test' }, key: 'shop/cart-0/main' }), {}],
  [POD, 'ann! paid after 1200ms', {}],
];

function otherBatch(random: Random, lines): Buffer {
  const pushed = { 'loki.label.app': 'web', 'loki.label.pod': 'web-0', 'loki.time': `${NOON_MS}000000` };
  const forms = [
    {},
    { key: Buffer.from('customer-7') },
    { headers: { trace: 'abc' } },
    { headers: pushed },
    { headers: { ...pushed, 'loki.metadata.level': 'warn', 'loki.metadata.user': '4711' } },
  ];
  const records = lines.map(({ line }) => {
    const { key, headers = {} } = random.pick(forms);
    const pairs = Object.entries(headers).map(([name, value]) => ({ key: name, value: Buffer.from(value) }));
    return { key, value: Buffer.from(line), headers: pairs };
  });
  return encodeBatch(records, { timestampMs: NOON_MS, producer: null, topic: 0 });
}

/** Without the text of a compact line's time. The table has neither its nanoseconds nor a time far in the future. */
const fieldsOf = (entry) =>
  visibleFieldsOf(entry)
    .filter(([name, , at]) => name !== 'time' || at !== 0)
    .map(([name, value]) => [name, value])
    .sort();

const viewOf = (entry) => {
  const { level, service, message, line, source } = entry;
  return { level, service, message, line, source, fields: fieldsOf(entry) };
};

for (const settings of [{}, { 'search.pattern': '^(?<user>\\w+)! (?<message>.*)' }])
  test(`the table gives the entries and the matches of the log, with the settings ${json(settings)}`, async () => {
    const random = new Random(SEED);
    const log = await exportedLog({ nowMs: NOON_MS + 777 });
    await log.configure(settings);
    const nanos = BigInt(NOON_MS) * 1_000_000n;
    const special = SPECIAL.map(([resource, line, more]) => ({ resource, nanos, line, more }));
    const batches = [
      ...storedLines([...special, ...randomLines(random, 200)]),
      ...storedLines([...special, ...randomLines(random, 30)], false),
      otherBatch(random, randomLines(random, 60)),
    ];
    const reading = readingOf(readingSettingsOf(settings));
    const entries = [];
    for (const batch of batches) {
      stampTime(batch, log.clock.ms, 0);
      log.appendBatch(batch);
      for (const { header, bytes } of batchesOf(batch)) {
        using records = await Records.of(bytes, header, reading);
        for (let at = 0; at < records.count; at += 1) entries.push(records.entryAt(at));
      }
    }
    await log.saveAndRun();
    const stored = await StoredFile.open(log.place, fileAt(log.keys()[0].slice(TABLE.length + 1)));
    const rows = (await Array.fromAsync(stored.rows())).flat();
    assert.equal(rows.length, entries.length);
    for (const row of rows) assert.deepEqual(viewOf(entryIn(row, reading)), viewOf(entries[row.offset]));

    const termOf = () => {
      const fields = fieldsOf(random.pick(entries)).filter(
        ([name]) => /^\w[\w.]*$/.test(name) && name !== 'time',
      );
      const [name, value] = random.pick([...fields, ['level', 'error'], ['namespace', 'shop']]);
      const word = /[a-z]{3,}/.exec(value)?.[0] ?? 'stock';
      return random.pick([
        `${name}:=${json(value.replace(/[^\w ./-]/g, ''))}`,
        `${name}:*`,
        json(word),
        `/${word}/`,
      ]);
    };
    const queries = ['4711', 'user:=ann', 'stream:=event', '-tags:=a', '/after (?<took>\\d+)ms/ took:>1000'];
    while (queries.length < 25) queries.push(`${termOf()} ${random.pick(['', 'OR ', 'NOT '])}${termOf()}`);
    const living = async () => ({ topic: 'default', topicId: 'default', first: Infinity });
    let matched = 0;
    for (const query of queries) {
      const { matches } = queryWithGroupsOf({ query, output: { kind: 'rows' } });
      const expected = entries.flatMap((entry, offset) => (matches({ ...entry }) ? [offset] : []));
      const { lines } = await findLines(targetOf(log), { query, topics: ['*'] }, living);
      assert.deepEqual(lines[0]?.offsets ?? [], expected, query);
      matched += Math.sign(expected.length);
    }
    assert.ok(matched >= 10);
  });
