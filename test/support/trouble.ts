// Searches stories of pods for trouble, with the engine of the search thread.
import assert from 'node:assert/strict';
import { linesOf, PodStory } from './pod-story.ts';
import { loggerOf } from './search-engine.ts';
import { ModelTopic, START_MS } from './search-model.ts';

/** Where the stories end. It is no round time. */
export const END_MS = START_MS - 217_000;
const BATCH_LINES = 200;

export function loggerWith(stories: readonly PodStory[], options = {}) {
  const records = linesOf(stories).map(({ timeMs, text, stream, resource }) => ({
    value: JSON.stringify({
      time: new Date(timeMs).toISOString(),
      severityNumber: 0,
      message: text,
      attributes: { 'log.iostream': stream },
      resource: { attributes: resource },
    }),
  }));
  const topic = new ModelTopic(1);
  for (let at = 0; at < records.length; at += BATCH_LINES)
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records: records.slice(at, at + BATCH_LINES) }]);
  return loggerOf(topic, { sizes: { tailBytes: 1 }, ...options });
}

export function troubleOf(
  logger: ReturnType<typeof loggerOf>,
  { seconds = 3600, query = '', timeoutMs = 600_000 } = {},
) {
  const period = { sinceMs: END_MS - 1000 * seconds, untilMs: END_MS };
  return logger.search({
    query,
    isBackward: true,
    output: { kind: 'trouble', limit: 100, period, timeoutMs },
  });
}

export const MINUTE = 60;
export const HOUR = 3600;
export const app = (name = 'app', options = {}) => new PodStory(name, END_MS, options);
export const job = () => app('job', { kind: 'CronJob' });
export const ageOf = (timeMs: number): number => Math.ceil((END_MS - timeMs) / 1000);
export const access = (status: number) =>
  `10.0.0.1 - - [31/Jan/2026:12:00:00 +0000] "GET /cart HTTP/1.1" ${status} 502`;
export const looping = (story: PodStory, from: number, to: number, ...lines: (string | object)[]) =>
  story.every(5 * MINUTE, from, to, (ago) => story.writes(ago, ...lines).exits(ago, 1));
export const warning = (msg: string, about?) => (ago: number, story: PodStory) =>
  story.event(ago, 'warn', msg, about);

/** They must be the same with and without the index. */
export async function rowsOf(stories: PodStory | PodStory[], options = {}) {
  using logger = loggerWith([stories].flat());
  const scanned = await troubleOf(logger, options);
  await logger.index();
  const found = await troubleOf(logger, options);
  assert.deepEqual([found.trouble, found.events], [scanned.trouble, scanned.events]);
  assert.doesNotMatch(found.checked, /missing/);
  for (const { query } of found.trouble)
    assert.equal((await logger.search({ query, output: { kind: 'rows', limit: 1 } })).hits.length, 1, query);
  return found.trouble;
}

export async function rowOf(story: PodStory | PodStory[], options = {}) {
  const rows = await rowsOf(story, options);
  assert.equal(rows.length, 1);
  return rows[0];
}
