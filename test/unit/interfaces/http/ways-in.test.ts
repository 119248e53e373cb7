// A line gets the same level and fields however it arrives. docs/reference/search.md lists the exceptions, and each has a name here.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { describe, it, test } from 'node:test';
import { zstdDecompressSync } from 'node:zlib';
import { parquetReadObjects } from 'hyparquet';
import {
  batchesOf,
  encodeBatch,
  endOffsetOf,
  readHeader,
  stampBatch,
} from '../../../../src/common/batch/index.ts';
import { LEVELS, SOURCE_NAMES } from '../../../../src/common/contract/search.ts';
import { produceHandlers } from '../../../../src/interfaces/kafka/handlers/produce.ts';
import { ParquetFile } from '../../../../src/pod-logs/export/columns.ts';
import { type Entry, visibleFieldsOf } from '../../../../src/pod-logs/search/fields/entry.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { USUAL_READING } from '../../../../src/pod-logs/search/fields/reading.ts';
import { mayBeTime } from '../../../../src/pod-logs/search/fields/roles.ts';
import { YES } from '../../../../src/pod-logs/search/filter/match-mask.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { Records } from '../../../../src/pod-logs/search/records/records.ts';
import { Summary } from '../../../../src/pod-logs/search/summaries/summary.ts';
import { send, startApi } from '../../../support/api.ts';
import { FAILING_LINES } from '../../../support/failing-lines.ts';
import { fixtureLines } from '../../../support/fixture-lines.ts';
import { NOON_MS } from '../../../support/format-lines.ts';
import { KafkaClient } from '../../../support/kafka-client.ts';
import { kafkaServer, TOPIC } from '../../../support/kafka-server.ts';
import { Random, SEED } from '../../../support/random.ts';
import { indexed } from '../../../support/search-block.ts';
import { TestLogger } from '../../../support/test-logger.ts';
import { KUBERNETES_ERROR, kubernetesLine, TRAVELLING_LINES } from '../../../support/travelling-lines.ts';
import { WAYS, type Way } from '../../../support/ways-in.ts';

const random = new Random(SEED);
const times = <Item>(count: number, make: (_: unknown, at: number) => Item): Item[] =>
  Array.from({ length: count }, make);

/** Each as a collector joins it, with its stack trace. */
const recordsIn = (pattern: string): string[] =>
  globSync(pattern)
    .sort()
    .flatMap((path) => readFileSync(path, 'utf8').split(/^=====.*\n/m))
    .map((text) => text.trimEnd())
    .filter((text) => text !== '');

const fixtures = (await fixtureLines()).map((line) => line.toWellFormed());
const traces = recordsIn('test/fixtures/traces/*.txt');
const VARIATIONS = [
  ...[' ', '\t', '\r', '\n', '\r\n'].map((end) => (line: string) => line + end),
  (line: string) => `\u001b[32m${line}\u001b[0m`,
];
const varied = (): string =>
  random.pick(VARIATIONS)(random.pick(random.pick([fixtures, FAILING_LINES, [kubernetesLine(random)]])));

/** The first has only a message, so it shows what a way adds to every line. */
const LINES = [
  'plain',
  ...TRAVELLING_LINES,
  ...recordsIn('test/fixtures/frameworks/*.txt'),
  ...times(30, () => random.pick(traces)),
  ...times(Number(process.env.SAMPLES ?? 200), () => random.pick(fixtures)),
  ...times(Number(process.env.SAMPLES ?? 200), varied),
  ...times(300, () => kubernetesLine(random)),
];

/** Exception: a line cannot change its source, so its own field of that name gets a suffix. */
const OF_SOURCE = new RegExp(`^(${SOURCE_NAMES.join('|')})_extracted$`);

/** Exception: a shipper's wrapping loses the space at the end of a line. */
const textOf = (name: string, value: string): string => `${name.replace(OF_SOURCE, '$1')}=${value.trimEnd()}`;

/** Exception: JSON with a stack trace is split only if the record has a source. Its level is the same. */
const isJsonWithTrace = (line: string): boolean => /^(?:\W\[32m)?\{.*\}\n.*\S/s.test(line);

const fieldsOf = (entry: Entry): string[] =>
  visibleFieldsOf(entry).map(([name, value]) => textOf(name, value));

function without(fields: readonly string[], added: readonly string[]): string[] {
  const left = [...fields];
  for (const field of added) if (left.includes(field)) left.splice(left.indexOf(field), 1);
  return left.sort();
}

/** Exception: the level that a sender states replaces the line's. */
const levelOf = (line: string, { states }: Way) => (states ? 'error' : entryOf(line, NOON_MS).level);

/** Exception: beside a severity, OTLP's body is the application's message and no line of a log. */
const hasOwnFields = (line: string, way: Way): boolean =>
  way.states !== 'a severity' && !(way.hasSource && isJsonWithTrace(line));

function countsOf(levels: readonly (string | null)[]): Record<string, number> {
  const groups = Object.entries(Object.groupBy(levels.filter(Boolean), String));
  return Object.fromEntries(groups.map(([level, { length }]) => [level, length]));
}

/** Sends the lines to a new logger. Returns the batches that it has stored. */
async function store(t, way: Way, lines: readonly string[]) {
  const logger = Object.assign(await TestLogger.open(), { nowMs: NOON_MS });
  const limits = { bodyBytes: 2 ** 24, recordBytes: 2 ** 20 };
  const { url, service } = await startApi(t, { logger, limits });
  const { port } = await kafkaServer(t, {
    service,
    leader: () => ({ id: 'logger-0', epoch: logger.role.epoch }),
    handlers: produceHandlers,
    limits: { recordBytes: 2 ** 20, batchBytes: 2 ** 24, messageBytes: 2 ** 24, maxRecords: 2 ** 16 },
  });
  if (way.format) await service.topics.configure(TOPIC.name, { 'otlp.format': way.format });
  await way.send({ url, kafka: await KafkaClient.connect(port) }, lines);
  const batches = [];
  for (let offset = 0; offset < lines.length; offset = endOffsetOf(batches.at(-1))) {
    const read = await service.topics.default.partition(0).readBatches(offset, 2 ** 24);
    batches.push(...Array.from(batchesOf(Buffer.concat(read)), ({ bytes }) => bytes));
  }
  return { url, batches };
}

/** `added` are the fields that the way adds to every line. */
function checkEntry(entry: Entry, line: string, way: Way, added: readonly string[]): void {
  assert.equal(entry.level, levelOf(line, way), `the level of ${JSON.stringify(line)}`);
  if (!hasOwnFields(line, way)) return;
  const own = entryOf(line, NOON_MS);
  assert.deepEqual(
    { line, message: entry.message.trimEnd(), fields: without(fieldsOf(entry), added) },
    { line, message: own.message.trimEnd(), fields: fieldsOf(own).sort() },
  );
}

/** The index must agree with the records, and must know each level without reading them. */
async function checkIndex(batch: Buffer): Promise<void> {
  const first = Buffer.from(batch);
  stampBatch(first, 0, 1);
  using one = await indexed(first, { joinedRows: 400 });
  assert.equal(one.checkField('level'), 0);
  for (const level of LEVELS) assert.equal(one.check(queryOf(`level:${level}`), level), 0);
  for (const name of new Set(one.entries.flatMap((entry) => visibleFieldsOf(entry).map(([name]) => name))))
    one.checkField(name);
  const summary = Summary.of(one.block);
  const { codes, values } = summary.coded('level');
  const all = new Uint8Array(summary.size).fill(YES);
  const tally = summary.tally(all, { keys: codes, size: values.length }, { sinceMs: 0, untilMs: Infinity });
  const counted = [];
  tally.handOver((stream) => (_, count) => counted.push(...Array(count).fill(values[codes[stream]])));
  assert.deepEqual(countsOf(counted), countsOf(one.entries.map(({ level }) => level)), 'the summary');
}

async function exportedRows(batches: readonly Records[]) {
  const file = new ParquetFile('test', 0);
  for (const records of batches) for (let at = 0; at < records.count; at += 1) file.add(records, at);
  return await parquetReadObjects({
    file: Uint8Array.from(file.finish()).buffer,
    columns: ['level', 'message', 'fields'],
    compressors: { ZSTD: (page) => zstdDecompressSync(page) },
  });
}

const asText = encodeBatch(
  LINES.map((line) => ({ value: Buffer.from(line) })),
  { timestampMs: NOON_MS, producer: null },
);
const textRows = await exportedRows([await Records.of(asText, readHeader(asText, 0), USUAL_READING)]);
const exportedAsText = new Map(LINES.map((line, at) => [line, textRows[at]]));

/** Exception: a row has the line's time as a field if another time is in its column `time`. */
function cellsOf({ message, fields }, addedNames: readonly string[]): string[] {
  const own = Object.entries<string>(fields ?? {}).filter(
    ([name]) => !addedNames.includes(name.replace(OF_SOURCE, '$1')) && !mayBeTime(name),
  );
  return [message.trimEnd(), ...own.map(([name, value]) => textOf(name, value)).sort()];
}

test("a line in Kubernetes' JSON format is an error", () => {
  assert.equal(entryOf(KUBERNETES_ERROR, NOON_MS).level, 'error');
});

describe(`a line has the level and the fields of its text, with SEED=${SEED}`, () => {
  for (const [name, way] of Object.entries(WAYS))
    it(`through ${name}`, async (t) => {
      const lines = LINES.filter((line) => !(way.splitsLines && /[\r\n]/.test(line)));
      const levels = lines.map((line) => levelOf(line, way));
      const { url, batches } = await store(t, way, lines);
      const stored = await Promise.all(
        batches.map((batch) => Records.of(batch, readHeader(batch, 0), USUAL_READING)),
      );
      const entries = stored.flatMap((records) => times(records.count, (_, at) => records.entryAt(at)));
      assert.equal(entries.length, lines.length);
      const added = without(fieldsOf(entries[0]), ['message=plain']);
      for (const [at, line] of lines.entries()) checkEntry(entries[at], line, way, added);

      // A block for each single record would take too long.
      for (const batch of batches) if (readHeader(batch, 0).count > 1) await checkIndex(batch);
      const { values } = JSON.parse((await send(`${url}/api/v1/search/values?field=level`)).text);
      assert.deepEqual(
        Object.fromEntries(values.map(({ value, count }) => [value, count])),
        countsOf(levels),
      );

      const rows = await exportedRows(stored);
      const addedNames = Object.keys(rows[0].fields ?? {});
      for (const [at, line] of lines.entries()) {
        assert.equal(rows[at].level, levels[at], `the exported level of ${JSON.stringify(line)}`);
        // Exception: if a line names its own source, and no other is given, the source has its own columns.
        if (hasOwnFields(line, way) && entryOf(line, NOON_MS).source === null)
          assert.deepEqual(
            cellsOf(rows[at], addedNames),
            cellsOf(exportedAsText.get(line), addedNames),
            line,
          );
      }
    });
});
