// Five people search on two loggers. The timed searches go to the third, so that its processor time includes no other search.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../../../src/common/errors.ts';
import type { LoggerProcess } from '../../../support/logger-process.ts';
import type { RbacDouble } from '../../../support/rbac.ts';
import { linesOf } from '../../search/work.ts';
import { threadsMs } from '../../usage.ts';
import { ALL_TOPICS } from '../store.ts';
import { COMPARED } from './collectors.ts';
import { ADMIN, call } from './installation.ts';

type Query = Record<string, string>;

/** The namespace in which each user has a RoleBinding. */
const TEAMS = { ann: 'team-1', bob: 'team-7', eve: 'team-33', sam: COMPARED };
const PEOPLE = [ADMIN, ADMIN, 'ann', 'bob', 'eve'];
const QUERIES = ['', 'level:error', 'timeout'];
const THINKING_MS = 15_000;
const ROWS = 100;
const WARMUP_SEARCHES = 100;

const TIMED = {
  newest: { user: ADMIN, query: {} },
  oldest: { user: ADMIN, query: { order: 'oldest' } },
  one: { user: 'sam', query: { topic: `pods.${COMPARED}` } },
};
type Timed = keyof typeof TIMED;

export const pause = (ms: number, signal: AbortSignal) => sleep(ms, null, { signal }).catch(() => null);

const ask = (api: string, route: string, user: string, query: Query): Promise<string> =>
  call(`${api}/api/v1/search${route}?${new URLSearchParams({ topic: ALL_TOPICS, ...query })}`, user);

/** Resolves with the number of rows. Rejects if some may be missing. */
async function rowsOf(api: string, user: string, query: Query): Promise<number> {
  const text = await ask(api, '', user, { sort: 'time', limit: String(ROWS), fields: 'true', ...query });
  const rows = linesOf(text).filter((line) => !line.startsWith('{"progress"'));
  const { partial, reason } = JSON.parse(rows.pop() as string).end;
  assert.ok(!partial, 'the rows are partial');
  assert.ok(reason === 'limit' || reason === 'complete', `the rows end with ${reason}`);
  return rows.length;
}

export class Searches {
  asked = 0;
  failed = 0;
  readonly screensMs: number[] = [];
  readonly samples: Record<Timed, { ms: number; processorMs: number }[]> = {
    newest: [],
    oldest: [],
    one: [],
  };
  readonly #log: (line: string) => void;

  constructor(rbac: RbacDouble, log: (line: string) => void) {
    this.#log = log;
    for (const [user, namespace] of Object.entries(TEAMS)) {
      rbac.rules.set(user, [`get pods/log ${namespace}`]);
      rbac.bound?.push({ name: user, namespace });
    }
  }

  /** Each person asks for the rows and the histogram of the last 15 minutes, in all that they may read. */
  async runPeople(loggers: readonly LoggerProcess[], signal: AbortSignal): Promise<void> {
    const people = PEOPLE.map(async (user, at) => {
      const { api } = loggers[at % loggers.length];
      await pause((at * THINKING_MS) / PEOPLE.length, signal);
      for (let round = at; !signal.aborted; round += 1) {
        const query = { q: QUERIES[round % QUERIES.length], since: '15m' };
        const fromMs = performance.now();
        await this.#counted(`${user}'s search`, async () => {
          const [, counts] = await Promise.all([rowsOf(api, user, query), ask(api, '/counts', user, query)]);
          assert.ok(JSON.parse(counts).complete, 'the counts are not complete');
        });
        this.screensMs.push(performance.now() - fromMs);
        await pause(THINKING_MS, signal);
      }
    });
    await Promise.all(people);
  }

  /** Otherwise only the longer run would be measured with compiled code. */
  async warmUp({ api }: LoggerProcess): Promise<void> {
    for (let done = 0; done < WARMUP_SEARCHES; done += 1) await rowsOf(api, ADMIN, { topic: 'pods.team-0' });
  }

  /** A search that fails counts with its time, too. */
  async time({ api, pid }: LoggerProcess, name: Timed): Promise<void> {
    const { user, query } = TIMED[name];
    const fromProcessorMs = threadsMs(pid as number);
    const fromMs = performance.now();
    await this.#counted(`the search "${name}"`, async () => {
      const rows = await rowsOf(api, user, query);
      assert.ok(rows === ROWS, `it has ${rows} rows`);
    });
    const ms = performance.now() - fromMs;
    this.samples[name].push({ ms, processorMs: threadsMs(pid as number) - fromProcessorMs });
  }

  async #counted(name: string, search: () => Promise<void>): Promise<void> {
    this.asked += 1;
    try {
      await search();
    } catch (error) {
      this.failed += 1;
      this.#log(`${name} has failed: ${messageOf(error).slice(0, 300)}`);
    }
  }
}
