// The worst cases of Loki's API. Ten times the size is ten times as many entries, streams or points.
import { gzipSync } from 'node:zlib';
import { JSON_TYPE } from '../../../src/common/contract/index.ts';
import { BODY_BYTES } from './batches.ts';
import { stored } from './search.ts';
import { many, type WorstCase } from './target.ts';

const LOKI = '/loki/api/v1';
const TOPIC = 'pushed';
/** The lines of this kind have a service each, and times from 2001 on. */
const PERIOD = { start: '1000000000', end: '2000000000' };

const pushing = (
  name: string,
  item: (at: number) => string,
  around: (items: string) => string,
): WorstCase => ({
  name: `loki-push-${name}`,
  covers: [`POST ${LOKI}/push`],
  expects: '204',
  async prepare(target, scale) {
    await target.once(TOPIC, () => target.json('PUT', `/api/v1/topics/${TOPIC}`));
    const count = Math.floor((0.9 * scale * BODY_BYTES) / (item(1e6).length + 1));
    return target.http('POST', `${LOKI}/push`, {
      body: gzipSync(`{"streams":[${around(many(count, item).join())}]}`, { level: 1 }),
      headers: { 'content-type': JSON_TYPE, 'content-encoding': 'gzip', 'x-scope-orgid': TOPIC },
    });
  },
});

const asking = (
  name: string,
  routes: readonly string[],
  expects: string,
  queryOf: (scale: number) => Record<string, string>,
): WorstCase => ({
  name: `loki-${name}`,
  covers: routes.flatMap((route) => [`GET ${LOKI}/${route}`, `POST ${LOKI}/${route}`]),
  expects,
  async prepare(target, scale) {
    await stored(target, 'random');
    const path = `${LOKI}/${routes[0]?.replace('{name}', 'service_name')}`;
    const query = new URLSearchParams({ ...PERIOD, ...queryOf(scale) });
    return target.http('GET', `${path}?${query}`, { headers: { 'x-scope-orgid': 'search-random' } });
  },
});

const ALL = '{service_name=~".+"}';

export const LOKI_CASES: readonly WorstCase[] = [
  pushing(
    'entries',
    (at) => `["1769860800${String(at).padStart(9, '0')}","a"]`,
    (entries) => `{"stream":{"app":"a"},"values":[${entries}]}`,
  ),
  pushing(
    'streams',
    (at) => `{"stream":{"app":"${at}"},"values":[["1769860800000000000","a"]]}`,
    (streams) => streams,
  ),
  asking('entries', ['query_range', 'tail'], '200', (scale) => ({
    query: `${ALL} | logfmt`,
    limit: `${scale * 5000}`,
  })),
  asking('points', ['query_range', 'query'], '200', (scale) => ({
    query: `sum by (none) (count_over_time(${ALL} | logfmt [2d]))`,
    step: `${100_000 / scale}`,
  })),
  // These four work until they have too many streams.
  asking('too-many-series', ['query_range'], '400', () => ({
    query: `count_over_time(${ALL}[2d])`,
    step: '100000',
  })),
  asking('values', ['label/{name}/values', 'labels', 'detected_labels'], '400', () => ({})),
  asking('series', ['series'], '400', () => ({ 'match[]': ALL })),
  asking('volume', ['index/volume', 'index/stats'], '400', (scale) => ({
    query: ALL,
    limit: `${scale * 100}`,
  })),
  asking('patterns', ['patterns'], '200', () => ({ query: ALL, step: '1' })),
  asking('fields', ['detected_fields', 'detected_field/{name}/values'], '200', () => ({ query: ALL })),
];
