// The parameters of Loki's requests, from the URL and from a form. Unknown ones are ignored, since Grafana sends more with each version.

import type { FastifyReply, FastifyRequest } from 'fastify';
import { LoggerError } from '../../../common/errors.ts';
import { dateMs } from '../../../common/lib/moments.ts';
import {
  type LogQuery,
  namespacesInLogql,
  parseLogql,
  type Steps,
  UNITS,
} from '../../../pod-logs/search/index.ts';
import { parameter } from '../openapi.ts';
import { noteForAudit } from '../request/audit.ts';
import { hasBody, receiveBody } from '../request/body.ts';
import { unnamed } from '../request/default-scope.ts';
import { choiceOf, contentType, invalid, wholeNumber } from '../request/parameters.ts';
import { listed, named, type Rule } from '../request/rule.ts';

export const LOKI_MAX = {
  entries: 5000,
  points: 11_000,
  selectors: 16,
  streams: 10_000,
  labels: 32,
  formBytes: 64 * 1024,
} as const;
const TENANT = 'x-scope-orgid';
export const TENANT_PARAMETER = parameter(
  'header',
  'X-Scope-OrgID',
  'The topic. Without it, a push goes to the default topic, and a query covers the same topics as a search. A query may also have a prefix with `*`, and several with `|` between them. A query without this header may have them in the URL, as `topic`',
  { type: 'string' },
);
export const FORM = 'application/x-www-form-urlencoded';
export const NANOS_PER_MS = 1_000_000n;
export const HOUR_MS = 3_600_000;
const NANOS_MAX = 2n ** 63n - 1n;
const DEFAULT_POINTS = 250;

/** `endNs` is excluded. */
export interface Span {
  readonly startNs: bigint;
  readonly endNs: bigint;
}

export const msOf = (nanos: bigint): number => Number(nanos / NANOS_PER_MS);
export const nowNs = (): bigint => BigInt(Date.now()) * NANOS_PER_MS;

/** The topic of a push; undefined for the default one. */
export function tenantOf({ headers }: FastifyRequest): string | undefined {
  const tenant = headers[TENANT]?.toString();
  if (tenant?.includes('|'))
    throw invalid('the header X-Scope-OrgID of a push request must name exactly one topic');
  return tenant;
}

export const PUSHING: Rule = {
  roles: ['produce'],
  topics: ({ headers }, defaultTopic) => named(headers[TENANT]?.toString() ?? defaultTopic),
};

/** The tenant of a query is a name, a prefix with `*`, or several with `|` between them. */
export const QUERYING: Rule = {
  roles: ['read'],
  topics({ headers, method, query, routeOptions }, defaultTopic) {
    const given = query as Readonly<Record<string, string | string[]>>;
    // Debian's vmalert 1.79 cannot send a header, so `topic` in the URL can replace it.
    const tenant = headers[TENANT]?.toString() ?? given.topic?.toString().replaceAll(',', '|');
    if (tenant !== undefined && !/[|*]/.test(tenant)) return named(tenant);
    const names = routeOptions.url?.endsWith('/series') ? ['match[]', 'match'] : ['query'];
    // A form overrides the URL, and is read only after the check.
    const selectors = method === 'POST' ? [] : names.flatMap((name) => given[name] ?? []);
    const target = tenant === undefined ? unnamed(defaultTopic) : listed(tenant.split('|'));
    return { ...target, parse: async () => namespacesInLogql(selectors) };
  },
};

/** Seconds have up to ten digits or a point. */
function nanosIn(text: string): bigint | null {
  if (/^\d{11,19}$/.test(text)) return BigInt(text);
  const [, seconds, fraction = ''] = /^(\d{1,10})(?:\.(\d*))?$/.exec(text) ?? [];
  if (seconds !== undefined) return BigInt(seconds + fraction.slice(0, 9).padEnd(9, '0'));
  const ms = dateMs(text, 'utc');
  if (ms === null || Number.isNaN(ms)) return null;
  // Go's clients write the year 1 for "no start".
  return ms < 0
    ? 0n
    : BigInt(ms) * NANOS_PER_MS + BigInt((/\.\d{3}(\d{1,6})/.exec(text)?.[1] ?? '').padEnd(6, '0'));
}

export class Parameters {
  readonly #given: URLSearchParams;

  static async of(request: FastifyRequest, reply: FastifyReply): Promise<Parameters> {
    const { raw, url, headers, method } = request;
    const query = url.includes('?') ? url.slice(url.indexOf('?') + 1) : '';
    if (method !== 'POST' || !hasBody(raw)) return new Parameters(query);
    contentType(headers, [FORM], FORM);
    const form = await receiveBody(raw, reply.raw, { bytes: LOKI_MAX.formBytes, code: 'body-too-large' });
    const parameters = new Parameters(`${form}&${query}`);
    noteForAudit(request, { form: parameters.#given });
    return parameters;
  }

  private constructor(text: string) {
    this.#given = new URLSearchParams(text);
  }

  text(name: string): string | undefined {
    return this.#given.get(name) || undefined;
  }

  all(...names: readonly string[]): string[] {
    return names.flatMap((name) => this.#given.getAll(name)).filter((text) => text !== '');
  }

  /** 0 stands for the default. */
  count(name: string, fallback: number, max: number = LOKI_MAX.entries): number {
    return wholeNumber(name, this.text(name) ?? '0', [0, max]) || fallback;
  }

  choice<Choice extends string>(name: string, choices: readonly [Choice, ...Choice[]]): Choice {
    return choiceOf(name, this.text(name)?.toLowerCase() ?? choices[0], choices);
  }

  time(name: string): bigint | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const nanos = nanosIn(text);
    if (nanos !== null) return nanos < NANOS_MAX ? nanos : NANOS_MAX;
    throw invalid(
      `${name} is ${JSON.stringify(text)}: expected nanoseconds or seconds since 1970, or RFC 3339`,
    );
  }

  durationMs(name: string): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const ms = Math.round(1000 * (UNITS.number(text) ?? UNITS.duration(text) ?? 0));
    if (ms >= 1 && ms <= msOf(NANOS_MAX)) return ms;
    throw invalid(`${name} is ${JSON.stringify(text)}: expected seconds, or a duration from 1ms such as 5m`);
  }

  span(defaultMs = HOUR_MS): Span {
    // The end is excluded, and a line of this millisecond may be stored already.
    const now = nowNs() + NANOS_PER_MS;
    const endNs = this.time('end') ?? now;
    const before = (endNs < now ? endNs : now) - BigInt(this.durationMs('since') ?? defaultMs) * NANOS_PER_MS;
    const startNs = this.time('start') ?? (before > 0n ? before : 0n);
    if (endNs < startNs) throw invalid('the parameter "end" is before "start"');
    return { startNs, endNs };
  }

  steps({ startNs, endNs }: Span): Steps {
    const [startMs, endMs] = [msOf(startNs), msOf(endNs)];
    const stepMs =
      this.durationMs('step') ?? 1000 * Math.max(1, Math.floor((endMs - startMs) / 1000 / DEFAULT_POINTS));
    const count = Math.floor((endMs - startMs) / stepMs) + 1;
    if (count > LOKI_MAX.points + 1)
      throw invalid(`a series would have more than ${LOKI_MAX.points} points: use a longer step`);
    return { startMs, stepMs, count };
  }

  query(): ReturnType<typeof parseLogql> {
    const text = this.text('query');
    if (text === undefined) throw invalid('the parameter "query" is required');
    return parseLogql(text);
  }

  /** Without `query`, all lines. */
  log(text = this.text('query') ?? '{}'): LogQuery {
    const query = parseLogql(text);
    if (query.kind === 'log') return query;
    throw new LoggerError(
      'invalid-query',
      'this endpoint requires a selector such as {service_name="web"}, not a metric query',
    );
  }
}
