// Runs the scenarios in test/fixtures/endings, which show how searches end over HTTP. Each file has its commands, a line `----`, and
// their output. REWRITE=1 writes the outputs. The commands are:
//
//   write N, ahead MINUTE     stores one line a minute for N minutes, or one line with a future timestamp
//   index, keep N             builds the index, or keeps only its newest N blocks
//   slice SECONDS, refuse N   sets the duration of a slice, or refuses each search after N slices
//   missing on, missing off   adds or removes a topic that the search cannot read
//   get ROUTE, loki ROUTE     sends a request with the parameters that follow. `@5` is minute 5
//   next, rest                follows the cursor once, or to the end
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { LoggerError } from '../../../../src/common/errors.ts';
import { Tokens } from '../../../../src/common/security/index.ts';
import { rowsOf, send, startApi } from '../../../support/api.ts';
import { loggerOf } from '../../../support/search-engine.ts';
import { appendTo } from '../../../support/service.ts';

const FOLDER = new URL('../../../fixtures/endings/', import.meta.url);
const SEPARATOR = '\n----\n';
const START_MS = Date.UTC(2026, 0, 1);
const MINUTE_MS = 60_000;
const PAGES_MAX = 20;
const TOPIC = 'pods.shop';

/** Replaces the clocks of a request's deadlines. Time passes only when the returned function is called. */
function simulatedTime(t) {
  let nowMs = Math.ceil(performance.now());
  const timeouts = [];
  t.mock.method(performance, 'now', () => nowMs);
  t.mock.method(AbortSignal, 'timeout', (ms) => {
    const controller = new AbortController();
    timeouts.push({ controller, atMs: nowMs + ms });
    return controller.signal;
  });
  return (ms) => {
    nowMs += ms;
    for (const { controller, atMs } of timeouts) if (atMs <= nowMs) controller.abort();
  };
}

/** A logger whose searches take one step in each slice, and by default one simulated second for it. */
async function slowLogger(t) {
  const tokens = new Tokens([{ token: 'team', role: 'read', topics: [TOPIC, 'pods.late'] }]);
  const api = await startApi(t, { access: { tokens: () => tokens } });
  await api.service.topics.create('pods', {});
  await api.service.topics.create(TOPIC, {});
  const topic = api.service.topics.named(TOPIC);
  const partition = topic.partition(0);
  const read = async (_id, _index, offset) => Buffer.concat(await partition.readBatches(offset, 1, true));
  const sizes = { blockBytes: 300, tailBytes: 1, firstRows: 1, unindexedRows: 10 };
  const thread = loggerOf({ topicId: topic.topicId, partitions: [partition], read }, { sliceMs: -1, sizes });
  t.after(() => thread[Symbol.dispose]());
  const advance = simulatedTime(t);
  const limits = { slices: Number.POSITIVE_INFINITY, sliceMs: 1000 };
  Object.defineProperty(api.searches, 'times', { value: thread.times });
  t.mock.method(api.searches, 'open', async (request) => {
    const search = await thread.open(request);
    let slices = 0;
    async function next(isLate) {
      slices += 1;
      if (slices > limits.slices && !isLate) throw new LoggerError('too-many-requests', 'no place');
      const slice = await search.next(isLate);
      advance(limits.sliceMs);
      return slice;
    }
    return { ...search, next };
  });
  return { ...api, partition, thread, limits };
}

function flagsOf({ complete, partial, reason, cursor, searched, total, error, hints = [] }): string {
  const flags = [
    complete ? 'complete' : 'incomplete',
    partial && 'partial',
    reason && `reason=${reason}`,
    cursor && 'cursor',
    total !== undefined && `searched=${searched}/${total}`,
    error && `error=${error.code}`,
    ...hints.map(({ code }) => `hint=${code}`),
  ];
  return flags.filter(Boolean).join(' ');
}

/** The printed lines, and the cursor. */
function pageOf(response) {
  const lines = rowsOf(response);
  const last = lines.pop();
  if (response.status !== 200) return { printed: [`status   ${response.status} ${last.code}`] };
  const end = last.end ?? last;
  const rows = lines.map(({ message }) => message).join(' ') || '-';
  const found = last.end ? `rows     ${rows}` : `matches  ${last.matches}`;
  return { printed: [found, `end      ${flagsOf(end)}`], cursor: end.cursor };
}

function printLoki(response): string[] {
  const { code, data, warnings = [] } = JSON.parse(response.text);
  if (response.status !== 200) return [`status   ${response.status} ${code}`];
  const textsOf = ({ value, values }) => value?.[1] ?? values.map(([, line]) => JSON.parse(line).msg);
  const found = data.result?.flatMap(textsOf) ?? data;
  return [`data     ${found.join(' ') || '-'}`, ...warnings.map((warning) => `warning  ${warning}`)];
}

async function run(t, commands: string): Promise<string[]> {
  const { url, logger, service, partition, thread, limits } = await slowLogger(t);
  const headers = { authorization: 'Bearer team', 'x-scope-orgid': 'pods*' };
  const output = [];
  let minute = 0;
  let last = { route: '', parameters: [], cursor: undefined };
  /** `@5` stands for the time of minute 5. */
  const queryOf = (parameters) =>
    new URLSearchParams(
      parameters.map((one) => {
        const [, name, value] = /^(\w+)=(.*)/.exec(one);
        return [name, value.replace(/^@(\d+)/, (_, at) => new Date(START_MS + at * MINUTE_MS).toISOString())];
      }),
    );
  const print = (lines) => output.push(...lines.map((line) => `  ${line}`));
  async function store(msg, statedMinute) {
    logger.nowMs = START_MS + minute * MINUTE_MS;
    const value = Buffer.from(JSON.stringify({ time: START_MS + statedMinute * MINUTE_MS, msg }));
    await appendTo(partition, [{ value }]);
  }
  async function ask(route, parameters, cursor) {
    const query = queryOf([...parameters, ...(cursor ? [`cursor=${cursor}`] : [])]);
    if (route !== 'search/context') query.set('topic', 'pods*');
    const page = pageOf(await send(`${url}/api/v1/${route}?${query}`, { headers }));
    print(page.printed);
    last = { route, parameters, cursor: page.cursor };
  }
  const actions = {
    async write(count) {
      for (const end = minute + Number(count); minute < end; minute += 1) await store(`m${minute}`, minute);
    },
    ahead: (stated) => store('ahead', Number(stated)),
    index: () => thread.index(),
    keep(blocks) {
      const files = thread.files();
      for (const path of files.slice(0, files.length - Number(blocks))) rmSync(path);
      thread.restart();
    },
    missing(state) {
      const value = state === 'on' ? 'there are too many' : null;
      service.topics.shortageIn = () => value;
    },
    refuse(slices) {
      limits.slices = Number(slices);
    },
    slice(seconds) {
      limits.sliceMs = 1000 * Number(seconds);
    },
    get: (route, ...parameters) => ask(route, parameters),
    next: () => ask(last.route, last.parameters, last.cursor),
    async rest() {
      for (let pages = 0; last.cursor && pages < PAGES_MAX; pages += 1) await actions.next();
    },
    async loki(route, ...parameters) {
      print(printLoki(await send(`${url}/loki/api/v1/${route}?${queryOf(parameters)}`, { headers })));
    },
  };
  for (const line of commands.split('\n').filter((one) => /^\w/.test(one))) {
    const [name, ...operands] = line.split(' ');
    output.push(line);
    await actions[name](...operands);
  }
  return output;
}

for (const name of readdirSync(FOLDER))
  test(`the endings of ${name}`, async (t) => {
    const [commands, expected] = readFileSync(new URL(name, FOLDER), 'utf8').split(SEPARATOR);
    const output = `${(await run(t, commands)).join('\n')}\n`;
    if (process.env.REWRITE) writeFileSync(new URL(name, FOLDER), commands + SEPARATOR + output);
    else assert.equal(output, expected);
  });
