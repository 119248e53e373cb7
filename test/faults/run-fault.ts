// Runs one fault: wait for a healthy cluster, start the load, make the fault, hold it, heal it, wait for
// recovery, stop the load, and check the recorded history. The measurements come from the history and from
// the API server's watches.
import assert from 'node:assert/strict';
import { appendFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { historyNow, type Report, reportText, verifyFiles } from '../../src/tools/verify/index.ts';
import { assertAsPrinted, type LineCounts } from '../support/kube-lines.ts';
import type { LoggerPod } from '../support/kube-stack.ts';
import { type Arena, LOGGER_COUNT } from './arena.ts';
import { budgetOf } from './budget.ts';
import type { Fault, Strike } from './fault.ts';
import { Load, type Recording } from './load.ts';
import { appendsIn, linesOfFile, type Measured, measure, type Span } from './measure.ts';
import type { Result } from './result.ts';
import type { Views } from './views.ts';

const RATE = 50;
/** Programs that have just started are still busy compiling their code. */
export const CALM_MS = 8000;
const AFTER_MS = 3000;
const CALL_TIMEOUT_MS = 10_000;
/** All processes share one machine's clock; this allows for the time that a call takes to read it. */
const CLOCK_SKEW_MS = 10;

/** The part of a fault's result that does not come from the recordings. */
export interface Struck extends Pick<Result, 'fault' | 'budget' | 'emptied'> {
  readonly plan: Strike;
  readonly span: Span;
}

export interface Run {
  /** Prefix of all values. Use each prefix only once per log. */
  readonly name: string;
  /** Where the recordings are written. */
  readonly directory: string;
  /** How often the fault is made within one recording, unless it takes away a node or a disk, or is a pair of faults. */
  readonly strikes: number;
  readonly views?: Views;
}

export interface Outcome {
  readonly results: Result[];
  readonly report: Report;
  readonly lines: LineCounts;
}

export function startLoad(arena: Arena, name: string, nodes: readonly string[]): Promise<Load> {
  arena.lab?.weighPods();
  return Load.start(arena.namespace, {
    name,
    nodes,
    rate: RATE,
    callTimeoutMs: CALL_TIMEOUT_MS,
    loggers: LOGGER_COUNT,
    token: arena.stack.token,
  });
}

/** Returns one result each time the fault is made. */
export async function runFault(
  arena: Arena,
  fault: Fault,
  { name, directory, strikes, views }: Run,
): Promise<Result[]> {
  await arena.whole();
  await arena.fresh();
  const plan = await fault.prepare(arena);
  const isRepeatable = plan.lost.length === 0 && !plan.forgets && !plan.restore;
  const leader = await arena.whole();
  const nodes = arena.nodes.filter((node) => !plan.lost.includes(node));
  // The first node's pod reads every logger, so prefer a node that the fault does not affect.
  nodes.sort((a, b) => Number(plan.touched.includes(a)) - Number(plan.touched.includes(b)));
  const load = await startLoad(arena, name, nodes);
  try {
    const struck = [await strikeOnce(arena, fault, plan, await calmUnder(arena, leader))];
    while (isRepeatable && struck.length < strikes) {
      await arena.fresh();
      const { epoch } = await arena.recovered();
      struck.push(await strikeOnce(arena, fault, await fault.prepare(arena), epoch));
    }
    const recordings = await load.end(directory);
    await forget(plan, recordings);
    const outcome = await outcomeOf(arena, struck, recordings);
    assertNothingLost(outcome);
    await views?.check();
    if (fault.goal?.alwaysRouted)
      for (const { emptied, plainUnknown, plainRefused } of outcome.results)
        assert.deepEqual(
          [emptied, plainUnknown, plainRefused],
          [0, 0, 0],
          'empty endpoints, unknown outcomes, refusals',
        );
    return outcome.results;
  } catch (error) {
    await load.remove();
    throw error;
  } finally {
    await plan.restore?.();
  }
}

/**
 * Lets the load settle, and resolves with the epoch. The fault's target was chosen while `leader` led, so it
 * gets leadership back if the start of the load has stalled it.
 */
async function calmUnder(arena: Arena, leader: LoggerPod): Promise<number> {
  await sleep(CALM_MS);
  if (arena.routes.agreed === leader.name) return leader.epoch;
  console.log(`${leader.name} lost its leadership before the fault`);
  await arena.lead(leader.name);
  return (await arena.recovered()).epoch;
}

/** Makes the fault, heals it, and waits for recovery. `epoch` is the epoch before the fault. */
async function strikeOnce(arena: Arena, fault: Fault, plan: Strike, epoch: number): Promise<Struck> {
  const sinceMs = await strikeAndHeal(plan);
  await arena.recovered();
  await sleep(AFTER_MS);
  // End the measured span here, because fetching the logs puts load on the same nodes.
  const span = { sinceMs, untilMs: historyNow() };
  const emptied = arena.routes.emptiedSince(sinceMs);
  const budget = plan.newLeader ? await budgetOf(arena, sinceMs, epoch) : null;
  return { fault: fault.name, plan, span, emptied, budget };
}

/** The faults that are active now, so that they can be healed if the suite is interrupted. */
const standing = new Set<Strike>();

/**
 * Heals all active faults if the suite is interrupted. Otherwise a node could stay disconnected for later
 * users of the cluster.
 */
export async function healStanding(): Promise<void> {
  for (const plan of standing) {
    await plan.heal();
    await plan.restore?.();
  }
}

/** Resolves with the time when the fault took effect. The fault is healed even if a check fails. */
async function strikeAndHeal(plan: Strike): Promise<number> {
  standing.add(plan);
  try {
    const struckMs = await plan.make();
    const holdUntilMs = historyNow() + plan.holdMs;
    await plan.during?.();
    await sleep(Math.max(0, holdUntilMs - historyNow()));
    return struckMs;
  } finally {
    await plan.heal();
    standing.delete(plan);
  }
}

/**
 * Adds to the history when a logger lost its disk, since it may then report a shorter log than before, once.
 */
async function forget({ forgets }: Strike, [recording]: readonly Recording[]): Promise<void> {
  if (recording === undefined) return;
  for (const { url, atMs } of forgets?.() ?? []) {
    const event = { type: 'event', time: atMs, text: 'a disk was wiped', forgets: [url] };
    await appendFile(recording.path, `${JSON.stringify(event)}\n`);
  }
}

/** Checks the recordings and the pods' lines, and measures each strike. */
export async function outcomeOf(
  arena: Arena,
  struck: readonly Struck[],
  recordings: readonly Recording[],
): Promise<Outcome> {
  const paths = recordings.map(({ path }) => path);
  const report = await verifyFiles(paths, {
    clockSkewMs: CLOCK_SKEW_MS,
    others: false,
    input: process.stdin,
  });
  const lines = await arena.lines.check();
  const appends = await Promise.all(paths.map((path) => appendsIn(linesOfFile(path))));
  const { verdict, counts } = report;
  const results = struck.map((one, index) => {
    const clean = appends.filter((_, at) => !one.plan.touched.includes(recordings[at].node));
    const measured = clean.map((calls) => measure(calls, one.span));
    const totals = index === 0 ? { acknowledged: report.summary.appends.ok, lines } : { acknowledged: 0 };
    return { ...worstOf(one, measured), ...totals, verdict, counts };
  });
  for (const result of results) console.log(JSON.stringify(result));
  return { results, report, lines };
}

export function assertNothingLost({ report, lines }: Outcome): void {
  assert.equal(report.verdict, 'valid', reportText(report));
  assertAsPrinted(lines);
}

function worstOf(
  { fault, plan, span, budget, emptied }: Struck,
  measured: readonly Measured[],
): Omit<Result, 'acknowledged' | 'verdict' | 'counts'> {
  assert.ok(measured.length > 0, 'no producer is out of the way of this fault');
  const worst = measured.reduce((most, one) => (one.gapMs > most.gapMs ? one : most));
  const failed: Record<string, number> = {};
  for (const one of measured)
    for (const [code, count] of Object.entries(one.failed)) failed[code] = (failed[code] ?? 0) + count;
  const plain = measured.flatMap(({ plainGapMs }) => plainGapMs ?? []);
  return {
    fault,
    target: plan.target,
    gapMs: Math.round(worst.gapMs),
    gapAfterMs: Math.round(worst.gapFromMs - span.sinceMs),
    failed,
    plainGapMs: plain.length === 0 ? null : Math.round(Math.max(...plain)),
    plainUnknown: measured.reduce((total, one) => total + one.plainUnknown, 0),
    plainRefused: measured.reduce((total, one) => total + one.plainRefused, 0),
    emptied,
    budget,
  };
}
