// Runs the scenarios in test/fixtures/cursors, whose commands docs/internals/search.md#cursors explains. Each has its commands, a line
// `----`, and their output. `empty N` adds N topics without records. REWRITE=1 writes the outputs.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { resumePointOf } from '../../../../src/interfaces/http/search/resume.ts';
import { decodeCursor, topicTagOf } from '../../../../src/pod-logs/search/index.ts';
import { loggerOf, rows } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';

const FOLDER = new URL('../../../fixtures/cursors/', import.meta.url);
const SEPARATOR = '\n----\n';

function printPositions({ offsets, markMs, beginning }, topics): string {
  const listed = topics.filter(({ name }) => offsets.has(topicTagOf(name)));
  return [
    ...listed.map(({ name }) => `${name}=${offsets.get(topicTagOf(name))}`),
    ...(markMs === null ? [] : [`mark@${markMs - START_MS}`]),
    ...(beginning === null ? [] : [`beginning@${beginning.logMs - START_MS}`]),
  ].join(' ');
}

function printResumePoint({ positions, isBackward }, topic, times): string {
  const [partition] = topic.partitions;
  const { at, offset, logMs } = resumePointOf(positions, isBackward ? 'backward' : 'forward', {
    topic,
    index: 0,
    firstMs: times.of(partition)?.firstLogMs ?? 0,
    lastMs: partition.lastLogMs,
    isTooOld: false,
  });
  const text = { offset: `offset ${offset}`, 'log-time': `log time ${logMs - START_MS}` }[at];
  return `${topic.name} at ${text ?? `its ${at}`}`;
}

async function run(commands: string): Promise<string[]> {
  const named = [...new Set(commands.match(/\w+(?=@)/g))].sort().map((name) => new ModelTopic(1, name));
  const length = Number(/^empty (\d+)/m.exec(commands)?.[1] ?? 0);
  const topics = [...named, ...Array.from({ length }, (_, at) => new ModelTopic(1, `empty-${at}`))];
  using logger = loggerOf(topics);
  const { scope, times } = logger;
  const output = [];
  const cursors = {};
  const search = async (command, limit, request) => {
    output.push(`${command} ${limit}`);
    if (request.positions) {
      const points = named
        .filter((one) => scope.topics.includes(one))
        .map((one) => printResumePoint(request, one, times));
      output.push(
        `  cursor   ${printPositions(request.positions, named)}`,
        `  resumes  ${points.join(', ')}`,
      );
    }
    const end = await logger.search({ query: '', ...request, output: rows(Number(limit)) });
    output.push(`  rows     ${end.hits.map(({ members }) => JSON.parse(`{${members}}`).message).join(' ')}`);
    if (command !== 'tail') cursors.next = end.cursor;
    if (command !== 'next') cursors.tail = end.follow;
  };
  const actions = {
    empty() {},
    write(...values) {
      for (const value of values) {
        const [name, ms] = value.split('@');
        const [partition] = named.find((one) => one.name === name).partitions;
        partition.append({ records: [{ value }], codec: 'none' }, START_MS + Number(ms));
      }
    },
    hide(...names) {
      scope.hidden = topics.filter(({ name }) => names.includes(name));
      scope.topics = topics.filter(({ name }) => !names.includes(name));
    },
    newest: (limit) => search('newest', limit, { isBackward: true }),
    oldest: (limit) => search('oldest', limit, { isBackward: false }),
    next: (limit) => search('next', limit, decodeCursor(scope, cursors.next)),
    tail: (limit) => search('tail', limit, decodeCursor(scope, cursors.tail)),
  };
  for (const [name, ...operands] of commands.split('\n').map((line) => line.split(' ')))
    await actions[name](...operands);
  return output;
}

for (const name of readdirSync(FOLDER))
  test(`the cursors of ${name}`, async () => {
    const [commands, expected] = readFileSync(new URL(name, FOLDER), 'utf8').split(SEPARATOR);
    const output = `${(await run(commands)).join('\n')}\n`;
    if (process.env.REWRITE) writeFileSync(new URL(name, FOLDER), commands + SEPARATOR + output);
    else assert.equal(output, expected);
  });
