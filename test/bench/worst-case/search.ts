// The worst cases of searches. Ten times the size is ten times as many rows, buckets, values or terms.
import { randomBytes } from 'node:crypto';
import { EVENTS } from '../../../src/common/contract/index.ts';
import { linesOf, PodStory, storyRequestOf } from '../../support/pod-story.ts';
import { unasked } from '../search/work.ts';
import { RECORD_BYTES } from './batches.ts';
import { type HttpCall, many, type Target, type WorstCase } from './target.ts';

const BODIES = 3;
/** Without digits, which patterns would mask. */
const randomWord = (): string => String.fromCharCode(...randomBytes(8).map((byte) => 103 + (byte % 20)));
const LINES_OF = {
  tiny: () => many(65_000, () => 'a'),
  escapes: () => many(3, () => '\u0001'.repeat(RECORD_BYTES - 100)),
  fields: () => many(100, () => `{"${'n'.repeat(500)}":[${'1,'.repeat(9000)}1]}`),
  random: () =>
    many(
      40_000,
      () => `service=${randomBytes(8).toString('hex')} ts=${1e9 + Math.floor(8e9 * Math.random())}`,
    ),
  messages: () => many(10_000, () => `ERROR ${many(30, randomWord).join(' ')}`),
};
type Kind = keyof typeof LINES_OF;

export const stored = (target: Target, kind: Kind): Promise<string> =>
  target.once(`search-${kind}`, async () => {
    const path = `/api/v1/topics/search-${kind}`;
    await target.json('PUT', path);
    for (let body = 0; body < BODIES; body += 1)
      await target.json('POST', `${path}/lines`, LINES_OF[kind]().join('\n'), 'text/plain');
    return path;
  });

/** Rewords the query for each request. Otherwise a crowd would get the cached block results of the runs before it. */
export const searchAnew =
  (target: Target, path: string, query: Record<string, string>, call: HttpCall = {}) =>
  () =>
    target.http('GET', `${path}?${new URLSearchParams(unasked(query))}`, call)();

const searching = (
  name: string,
  kind: Kind,
  route: string,
  queryOf: (scale: number) => Record<string, string | number>,
  call: HttpCall = {},
): WorstCase => ({
  name: `search-${name}`,
  covers: [`GET /api/v1${route}`, `GET /api/v1/topics/{topic}${route}`],
  expects: '200',
  async prepare(target, scale) {
    const path = `${await stored(target, kind)}${route}`;
    return searchAnew(target, path, queryOf(scale) as Record<string, string>, call);
  },
});

/** Every workload crashes again and again, each with its own message. */
const TROUBLE: WorstCase = {
  name: 'search-trouble',
  covers: ['GET /api/v1/search/trouble', 'GET /api/v1/topics/{topic}/search/trouble'],
  expects: '200',
  async prepare(target, scale) {
    const topic = `trouble-${scale}`;
    await target.once(topic, async () => {
      await target.json('PUT', `/api/v1/topics/${topic}`);
      const headers = { 'dlog-topic': topic, 'content-type': 'application/json' };
      for (let request = 0; request < scale; request += 1) {
        const body = storyRequestOf(linesOf(many(200, crashing)));
        const outcome = await target.http('POST', '/v1/logs', { headers, body })();
        if (outcome !== '200') throw new Error(`${topic} was not filled: ${outcome}`);
      }
    });
    return target.http('GET', `/api/v1/topics/${topic}/search/trouble?maxAge=0`);
  },
};

function crashing(): PodStory {
  const story = new PodStory(randomWord(), Date.now());
  const message = `ERROR ${many(10, randomWord).join(' ')}`;
  return story.crashLoops(400, 0, message);
}

export const SEARCH_CASES: readonly WorstCase[] = [
  TROUBLE,
  searching('rows', 'tiny', '/search', (scale) => ({ limit: scale * 10_000 })),
  searching('escapes', 'escapes', '/search', (scale) => ({ limit: scale })),
  searching('fields', 'fields', '/search', (scale) => ({ limit: scale * 10, fields: 'true' })),
  searching('terms', 'random', '/search', (scale) => ({
    q: many(scale * 128, (at) => `*${at}z`).join(' OR '),
    timeout: '2s',
  })),
  searching('expression', 'random', '/search', (scale) => ({
    q: `/(.?){${scale * 450}}\\W\\W/`,
    timeout: '2s',
  })),
  searching('counts', 'random', '/search/counts', (scale) => ({ buckets: scale * 100 })),
  searching('values', 'random', '/search/values', (scale) => ({ field: 'service', limit: scale * 100 })),
  searching('stats', 'random', '/search/stats', (scale) => ({
    field: 'ts',
    by: 'service',
    limit: scale * 100,
    buckets: 100,
  })),
  searching('highest', 'random', '/search', (scale) => ({
    highest: 'ts',
    limit: scale * 100,
    fields: 'true',
  })),
  searching('list', 'random', '/search/fields', (scale) => ({ limit: scale * 100, values: 100 })),
  searching('patterns', 'messages', '/search/patterns', (scale) => ({
    limit: scale * 100,
    buckets: 100,
    since: '1h',
    compare: 'previous',
  })),
  searching('changes', 'messages', '/search/changes', (scale) => ({ limit: scale * 100 })),
  searching('context', 'escapes', '/search/context', (scale) => ({
    offset: 4,
    before: scale * 50,
    after: scale * 50,
  })),
  {
    ...searching('stalled-events', 'escapes', '/search', () => ({ since: 0 }), {
      headers: { accept: EVENTS },
      stallMs: 2000,
    }),
    crowd: 100,
    hasOneSize: true,
  },
];
