// Loki's API. A push is refused as malformed, or becomes records. A query is refused with a position, or runs on any line.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { LoggerError } from '../../../src/common/errors.ts';
import { atOnce } from '../../../src/common/lib/turns.ts';
import { PushWriter } from '../../../src/interfaces/http/loki/push.ts';
import { readJsonPush } from '../../../src/interfaces/http/loki/push-json.ts';
import { readProtobufPush } from '../../../src/interfaces/http/loki/push-protobuf.ts';
import { entryOf } from '../../../src/pod-logs/search/fields/parse.ts';
import { parseLogql } from '../../../src/pod-logs/search/index.ts';
import { planOf } from '../../../src/pod-logs/search/logql/plan.ts';
import { nanosOf } from '../../../src/pod-logs/search/logql/row.ts';
import type { LogQuery, Metric } from '../../../src/pod-logs/search/protocol/logql.ts';
import { field } from '../../support/ingest.ts';
import { logQuery, metricQuery, record } from '../../support/logql-model.ts';
import { template } from '../../support/logql-templates.ts';
import { NOON_MS, nanos, protobufEntry, snappy } from '../../support/loki.ts';
import { byteDamage, damageBytes, damageJson, jsonDamage } from '../mutate.ts';
import { pure, target } from '../target.ts';

const RECORD_BYTES = 160;
const damages = fc.array(byteDamage, { maxLength: 3 });

const REQUEST = {
  streams: [
    {
      stream: { app: 'web', n: 1 },
      values: [
        [nanos(1), 'é'.repeat(90), { id: '7' }],
        [nanos(2), '"\n'],
      ],
    },
  ],
};
const BINARY = field(
  1,
  field(1, '{app="w\\u00e9b", b=`c`}'),
  protobufEntry(1, 7, 'é'.repeat(90), { id: '7' }),
  protobufEntry(2, 0, ''),
);

export const push = target({
  name: 'push',
  about: "Loki's push requests, in JSON, protobuf and Snappy",
  shortCases: 500,
  cases: fc.record({
    kind: fc.constantFrom('protobuf', 'snappy', 'json-bytes', 'json-values'),
    damages,
    changes: fc.array(jsonDamage, { maxLength: 3 }),
  }),
  open: pure(({ kind, damages, changes }) => {
    const body = {
      protobuf: () => snappy(damageBytes(BINARY, damages)),
      snappy: () => damageBytes(snappy(BINARY), damages),
      'json-bytes': () => damageBytes(Buffer.from(JSON.stringify(REQUEST)), damages),
      'json-values': () => Buffer.from(JSON.stringify(damageJson(REQUEST, changes)) ?? ''),
    }[kind]();
    const writer = new PushWriter(RECORD_BYTES, {
      add: (value, headers) => assert.ok(value.length + headers.contentBytes <= RECORD_BYTES),
    });
    try {
      atOnce(kind.startsWith('json') ? readJsonPush(body, writer) : readProtobufPush(body, writer, 2 ** 20));
    } catch (error) {
      if (!(error instanceof LoggerError) || !/^invalid-request$|-too-large$/.test(error.code)) throw error;
    }
  }),
});

function logsIn(query: LogQuery | Metric): LogQuery[] {
  if (query.kind === 'binary') return [...logsIn(query.left), ...logsIn(query.right)];
  if (query.kind === 'aggregation') return logsIn(query.operand);
  return query.kind === 'log' ? [query] : query.kind === 'range' ? [query.log] : [];
}

const SYNTAX = [
  ...'(){}[]"`\\|,=!~<>-^#\n',
  '',
  ' or ',
  '{{',
  '}}',
  '<_>',
  '{{end}}',
  '{{range 999999}}',
  ' | repeat 99999',
  '$',
  '%',
  '\\x',
  '1e',
  '5m',
  '{999}',
  '(?P<a>',
  '\ud800',
];

export const logql = target({
  name: 'logql',
  about: 'queries of LogQL, and the lines that they run on',
  shortCases: 600,
  cases: fc.record({
    text: fc.oneof(
      fc.oneof(logQuery, metricQuery).map(({ text }) => text),
      template.map(({ text }) => `{} | json | line_format \`${text}\``),
    ),
    edits: fc.array(fc.tuple(fc.nat(), fc.nat(3), fc.constantFrom(...SYNTAX)), { maxLength: 2 }),
    value: record.map(({ value }) => value),
    damages,
  }),
  open: pure(({ text: good, edits, value, damages }) => {
    const characters = [...good];
    for (const [at, count, piece] of edits) characters.splice(at % (good.length + 1), count, piece);
    const text = characters.join('');
    const entry = entryOf(damageBytes(Buffer.from(value), damages).toString(), NOON_MS);
    try {
      for (const plan of logsIn(parseLogql(text)).map((log) => planOf(log)))
        if (plan.query.matches(entry)) {
          const row = plan.rowOf(entry);
          assert.ok([row.line, ...row.allLabels.flat()].every((one) => typeof one === 'string'));
          assert.equal(Number(nanosOf(entry) / 1_000_000n), entry.timeMs);
        }
    } catch (error) {
      if (!(error instanceof LoggerError) || edits.length === 0) throw error;
      // These show only when a template runs.
      if (error.code === 'query-too-costly' || / in printf | of a | of this /.test(error.message)) return;
      assert.equal(error.code, 'invalid-query');
      assert.ok(Number(error.extra.position) >= 0 && Number(error.extra.position) <= text.length);
    }
  }),
});
