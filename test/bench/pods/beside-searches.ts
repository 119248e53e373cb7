// Whether searches on the leader disturb appends and failovers more than the same searches on a follower. The two take turns in one
// cluster, so a changing load of the machine slows both alike.
import { setTimeout as sleep } from 'node:timers/promises';
import { Producer } from '../../../src/client/index.ts';
import { LoadGenerator } from '../../../src/tools/load/index.ts';
import { eventually } from '../../support/eventually.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { FAILOVER_RECORD_BYTES, strike } from '../gaps.ts';
import { median, quantiles } from '../numbers.ts';
import type { Report } from '../reports.ts';
import type { Rig } from '../rig.ts';
import { type Ask, foundBy, sum } from '../search/work.ts';
import { shown } from '../table.ts';
import { threadsMs } from '../usage.ts';
import { SteadyLines } from '../volume/steady.ts';
import { loggerAt } from './questions.ts';
import { requestsOf } from './requests.ts';
import { ALL_TOPICS, BY_NAMESPACE, ingest, startLoggers } from './store.ts';
import { type Terms, termsOf } from './terms.ts';
import { FULL_POLL_MS, type TextOptions, textName, Workload } from './workload.ts';

const APPENDS_PER_SECOND = 1000;
const TURN_SECONDS = 2;
const PRODUCER_PAUSE_MS = 5;
const RETRY_MS = 100;
const HOUR_MS = 3_600_000;
const SIDES = ['leader', 'follower'] as const;

type Side = (typeof SIDES)[number];
type Questions = ReturnType<typeof loggerAt>;

interface SearchLoad {
  readonly clients: number;
  /** Each client begins a search this often, unless its last one takes longer. */
  readonly everyMs: number;
  readonly asks: (own: Questions, terms: Terms) => Ask[];
}

const LOADS: Record<string, SearchLoad> = {
  // Three dashboards of five panels, which refresh every five seconds.
  dashboards: {
    clients: 3,
    everyMs: 1000,
    asks: (own, { namespace, commonText, jsonNamespace }) => [
      own.volume(`{namespace="${namespace}"}`),
      own.entries(`{namespace="${namespace}"} |= "${commonText}"`),
      own.total('namespace', `{namespace="${jsonNamespace}"} | json | status="500"`),
      own.counts('level:error'),
      own.rows('level:error'),
    ],
  },
  heavy: {
    clients: 4,
    everyMs: 0,
    asks: (own, { namespace, commonText }) => [
      own.counts(String.raw`/\d+\.\d+\.\d+\.\d+:\d{5}/`),
      own.entries(`{namespace="${namespace}"}`),
      own.patterns,
      own.rows(commonText),
    ],
  },
};

/** Leader, follower, follower, leader and so on, which cancels a steady drift. */
const turnsOf = (rounds: number): Side[] =>
  Array.from({ length: rounds }, (_, round) => (round % 2 === 0 ? SIDES : SIDES.toReversed())).flat();

/** Keeps the searches of a load going at one logger. */
class Searchers implements AsyncDisposable {
  answered = 0;
  /** The first error of a search at a logger that was not killed. */
  #error: unknown;
  #logger: LoggerProcess;
  #isOver = false;
  readonly #loops: Promise<unknown>;
  readonly #killed = new Set<LoggerProcess>();

  constructor(logger: LoggerProcess, { clients, everyMs, asks }: SearchLoad, terms: Terms) {
    this.#logger = logger;
    const client = async (_: unknown, at: number): Promise<void> => {
      await sleep((at * everyMs) / clients);
      for (let turn = at; !this.#isOver; turn += 1) {
        const [asked, nextMs] = [this.#logger, performance.now() + everyMs];
        const all = asks(loggerAt(asked.api, ALL_TOPICS, terms), terms);
        try {
          // A search that has reached its time limit has worked all the time.
          if ((await foundBy(all[turn % all.length])) !== 0) this.answered += 1;
        } catch (error) {
          if (!this.#killed.has(asked)) this.#error ??= error;
          await sleep(RETRY_MS);
        }
        while (!this.#isOver && performance.now() < nextMs)
          await sleep(Math.min(RETRY_MS, nextMs - performance.now()));
      }
    };
    this.#loops = Promise.all(Array.from({ length: clients }, client));
  }

  /** If `killed` is being searched, the searches go on at `other`, as those of a client would. */
  leave(killed: LoggerProcess, other: LoggerProcess): void {
    this.#killed.add(killed);
    if (this.#logger === killed) this.#logger = other;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await this.#loops;
    if (this.#error !== undefined) throw this.#error;
    if (this.answered === 0) throw new Error('no search has found lines');
  }
}

async function loggersOf(rig: Rig): Promise<Record<Side, LoggerProcess>> {
  const leader = await rig.leader();
  return { leader, follower: rig.loggers.others(leader)[0] };
}

async function appendsBeside(rig: Rig, load: SearchLoad, terms: Terms, seconds: number) {
  const loggers = await loggersOf(rig);
  const mainThreadMs = (): number => threadsMs(loggers.leader.pid, [String(loggers.leader.pid)]);
  await using producer = new Producer(await rig.clientOptions());
  let tookMs: number[] = [];
  const generator = new LoadGenerator({
    producers: [producer],
    sizeBytes: 1024,
    onAcknowledged: (_, fromMs) => tookMs.push(performance.now() - fromMs),
  });
  const turn = async (side: Side) => {
    const searchers = new Searchers(loggers[side], load, terms);
    const [startMs, fromMs] = [performance.now(), mainThreadMs()];
    tookMs = [];
    const mainMs = await generator
      .send({ ratePerSecond: APPENDS_PER_SECOND, seconds: TURN_SECONDS })
      .then(() => mainThreadMs() - fromMs)
      .finally(() => searchers[Symbol.asyncDispose]());
    return { side, tookMs, mainMs, searches: searchers.answered, searchedMs: performance.now() - startMs };
  };
  // The first round compiles the code, and lets the follower's index catch up.
  for (const side of SIDES) await turn(side);
  const turns: Awaited<ReturnType<typeof turn>>[] = [];
  for (const side of turnsOf(Math.ceil(seconds / TURN_SECONDS))) turns.push(await turn(side));
  return (side: Side) => {
    const own = turns.filter((one) => one.side === side);
    const ownSeconds = own.length * TURN_SECONDS;
    return {
      ...quantiles(own.flatMap((one) => one.tookMs)),
      turnP99Ms: median(own.map((one) => quantiles(one.tookMs).p99Ms)),
      searchesPerSecond: (1000 * sum(own.map((one) => one.searches))) / sum(own.map((one) => one.searchedMs)),
      mainThreadShare: sum(own.map((one) => one.mainMs)) / (1000 * ownSeconds),
    };
  };
}

async function failoversBeside(rig: Rig, load: SearchLoad, terms: Terms, runs: number) {
  await using producer = new Producer({ target: rig.loggers.apis });
  const acksMs: number[] = [];
  const generator = new LoadGenerator({
    producers: [producer],
    sizeBytes: FAILOVER_RECORD_BYTES,
    onAcknowledged: () => acksMs.push(performance.now()),
  });
  const ending = new AbortController();
  const { signal } = ending;
  const sending = generator.send({ pauseMs: PRODUCER_PAUSE_MS, seconds: Number.POSITIVE_INFINITY, signal });
  const gapsMs: Record<Side, number[]> = { leader: [], follower: [] };
  try {
    for (const side of turnsOf(runs)) {
      const loggers = await loggersOf(rig);
      await using searchers = new Searchers(loggers[side], load, terms);
      await eventually(`the ${side} answers searches`, () => searchers.answered > 0);
      const kill = () => {
        searchers.leave(loggers.leader, loggers.follower);
        return loggers.leader.kill();
      };
      gapsMs[side].push(await strike(acksMs, kill));
      loggers.leader.start();
    }
  } finally {
    ending.abort();
    await sending;
  }
  return gapsMs;
}

/** For each load and side, appends run for `seconds`, and the leader is killed `runs` times. */
export async function besideSearches(text: TextOptions, seconds: number, runs: number) {
  const options = { ...text, pollMs: FULL_POLL_MS };
  const workload = new Workload(options);
  await using rig = await startLoggers(3);
  await ingest(rig, BY_NAMESPACE, await requestsOf(workload.polls(text.megabytes)));
  // The period includes the lines that arrive during the run.
  const terms = { ...termsOf(workload, options), untilMs: Date.now() + HOUR_MS };
  await using _ = new SteadyLines(rig.loggers.apis, text.logs);
  const loads = Object.entries(LOADS);
  // All appends come first, because a logger that was killed starts with cold code.
  const appends = [];
  for (const [, load] of loads) appends.push(await appendsBeside(rig, load, terms, seconds));
  const cases = [];
  for (const [at, [name, load]] of loads.entries()) {
    const gapsMs = await failoversBeside(rig, load, terms, runs);
    const [leader, follower] = SIDES.map((side) => ({ ...appends[at](side), gapsMs: gapsMs[side] }));
    cases.push({ name, leader, follower });
  }
  return { text: textName(text), textBytes: workload.textBytes, runs, cases };
}

export function besideSearchesReport(run: Awaited<ReturnType<typeof besideSearches>>): Report {
  type Figures = (typeof run.cases)[number]['leader'];
  const figures: Record<string, (side: Figures) => number> = {
    'appends, p50 ms': (side) => side.p50Ms,
    'appends, p99 ms': (side) => side.p99Ms,
    'appends, p99 of the median turn, ms': (side) => side.turnP99Ms,
    'failover, median ms': (side) => median(side.gapsMs),
    'failover, longest ms': (side) => Math.max(0, ...side.gapsMs),
    'searches a second': (side) => side.searchesPerSecond,
    "the leader's main thread, % of a core": (side) => 100 * side.mainThreadShare,
  };
  return {
    title: 'Appends and failovers while the leader or a follower is searched',
    rows: run.cases.flatMap(({ name, leader, follower }) =>
      Object.entries(figures).map(([figure, of]) => ({
        searches: name,
        figure,
        'on the leader': of(leader),
        'on a follower': of(follower),
        ratio: of(leader) / of(follower) || undefined,
      })),
    ),
    method: `Three loggers hold ${shown(run.textBytes / 1e6)} MB of ${run.text}, and get 10 GB a day. The dashboards send three searches a second; the heavy load is four clients that never pause. No search can use cached block results. The sides take turns of ${TURN_SECONDS} s beside ${shown(APPENDS_PER_SECOND)} appends a second, and then the leader is killed ${run.runs} times for each.`,
  };
}
