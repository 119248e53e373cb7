// Runs the scenarios in test/fixtures/index. Each has its commands, a line `----`, and their output. REWRITE=1 writes the outputs.
//
//   size NAME N     changes one of SIZES          query TEXT      verdicts of the terms between AND, and the plan of a count
//   line TEXT       adds a record                 logql TEXT      the same for LogQL
//   repeat N        repeats all lines             archived TEXT   the requests of a count to the bucket
//   reader TIME     the reader's rights begin then
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { OpenBlock, readBlock } from '../../../../src/pod-logs/search/blocks/block.ts';
import { planesOf } from '../../../../src/pod-logs/search/blocks/codes.ts';
import { SectionWriter } from '../../../../src/pod-logs/search/blocks/sections.ts';
import { both, forRows, YES } from '../../../../src/pod-logs/search/filter/match-mask.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { parseLogql } from '../../../../src/pod-logs/search/logql/parse.ts';
import { planOf } from '../../../../src/pod-logs/search/logql/plan.ts';
import { giveRows } from '../../../../src/pod-logs/search/scan/block-plan.ts';
import { printBlock, printPlan, printSections, printVerdicts } from '../../../support/index-printer.ts';
import { indexed } from '../../../support/search-block.ts';
import { loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';

const FOLDER = new URL('../../../fixtures/index/', import.meta.url);
const SEPARATOR = '\n----\n';

const indented = (lines: string[]) => lines.map((line) => `  ${line}`);

async function runLocal(lines: string[], sizes, commands): Promise<string[]> {
  using one = await indexed(
    lines.map((line) => ({ value: Buffer.from(line) })),
    sizes,
  );
  const output = printBlock(one.block, lines.join(' '));
  let readableSinceMs = 0;
  for (const { name, text } of commands) {
    output.push('', `${name} ${text}`);
    if (name === 'reader') {
      readableSinceMs = Date.parse(text);
      continue;
    }
    const query = name === 'query' ? queryOf(text) : planOf(parseLogql(text)).query;
    const terms =
      name === 'query' ? text.split(' AND ').map((term) => [term, queryOf(term)]) : [['all', query]];
    one.check(query, text);
    output.push(
      ...indented([...printVerdicts(one.block, terms), printPlan(one.block, query, readableSinceMs)]),
    );
  }
  return output;
}

async function runArchived(lines: string[], sizes, commands): Promise<string[]> {
  const topic = new ModelTopic(1);
  topic.append([{ partition: 0, laterMs: 0, codec: 'none', records: lines.map((value) => ({ value })) }]);
  topic.partition(0).bucketBelow = lines.length;
  using logger = loggerOf(topic, { sizes });
  await logger.index();
  await logger.upload();
  const { objects, readArchive } = logger.archive;
  assert.equal(objects.size, 1);
  using folder = mkdtempDisposableSync(`${tmpdir()}/dlog-block-`);
  writeFileSync(`${folder.path}/block`, [...objects.values()][0]);
  using block = new OpenBlock(readBlock(`${folder.path}/block`));
  const output = [`${block.head.rows} rows in ${block.contents.parts.length} parts`];
  logger.archive.readArchive = (place, key, at, size) => {
    output.push(`  request: ${printSections(block, at, at + size)}`);
    return readArchive(place, key, at, size);
  };
  for (const { name, text } of commands) {
    output.push('', `${name} ${text}`);
    const found = await logger
      .wipe()
      .search({ query: text, output: { kind: 'counts', buckets: 1, span: [] } });
    output.push(`  count: ${found.matches}, ${found.readBytes > 0 ? 'from' : 'without'} records`);
  }
  return output;
}

function run(input: string): Promise<string[]> {
  const commands = Array.from(input.matchAll(/^(\w+) (.*)/gm), ([, name, text]) => ({ name, text }));
  const given = (wanted: string) => commands.filter(({ name }) => name === wanted).map(({ text }) => text);
  const sizes = Object.fromEntries(
    given('size').map((text) => [text.split(' ')[0], Number(text.split(' ')[1])]),
  );
  const lines = Array(Number(given('repeat')[0] ?? 1))
    .fill(given('line'))
    .flat()
    .map((line, row) => {
      const id = hash('md5', String(row));
      return line.replace('$ID', id).replace('$N', Number.parseInt(id.slice(0, 2), 16));
    });
  const questions = commands.filter(({ name }) => !['size', 'line', 'repeat'].includes(name));
  return (given('archived').length > 0 ? runArchived : runLocal)(lines, sizes, questions);
}

for (const name of readdirSync(FOLDER))
  test(name, async (t) => {
    // On a busy machine, a plan would give up on the columns.
    t.mock.method(performance, 'now', () => 0);
    const file = new URL(name, FOLDER);
    const [input, expected] = readFileSync(file, 'utf8').split(SEPARATOR);
    const output = `${(await run(input)).join('\n')}\n`;
    if (process.env.REWRITE) writeFileSync(file, input + SEPARATOR + output);
    else assert.equal(output, expected);
  });

test('assertions refuse a part of a mask, a code without an entry, an empty part, and a block that predates the reader', async () => {
  assert.throws(() => both(forRows(8).subarray(4), forRows(4)), /forRows/);
  assert.throws(() => planesOf(Uint16Array.of(2, 3), 3, new SectionWriter(0)), /below/);
  const records = [{ value: Buffer.from('old') }];
  await assert.rejects(indexed(records, { partBytes: 0 }), /ascend/);
  using one = await indexed(records);
  assert.throws(
    () => giveRows({}, one.block, forRows(1, YES), { range: { readableSinceMs: START_MS + 1 } }),
    /predates/,
  );
});
