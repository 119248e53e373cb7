// A leader hands over if the leader Service does not route to it, if its log is damaged, or if its volume is full and those of a majority
// are not. The faults rank in that order. No leader leaves for a member with a worse fault, so two checks never pass leadership back and forth.
import type { Logger as PinoLogger } from 'pino';
import type { LeaderFault } from '../common/contract/index.ts';
import { messageOf } from '../common/errors.ts';
import { every } from '../common/lib/periodic.ts';
import { majorityOf } from '../consensus/replica/index.ts';
import type { Reports } from './reports.ts';
import type { Replicated } from './role.ts';
import { RouteHandover, type RouteHandoverParts } from './route-handover.ts';
import type { Routing } from './routing.ts';

const VOLUME_CHECK_MS = 1000;
/** Shorter, because the Service's clients fail meanwhile. */
const ROUTE_CHECK_MS = 250;
const MiB = 1024 * 1024;
/** A volume is short of room if it would be full within this time at the present rate, or has less than `SHORT_BYTES`. */
const SHORT_SECONDS = 10;
const SHORT_BYTES = 8 * MiB;
/** Equal volumes differ by less. Each handover gains at least this much, so leadership cannot go back and forth. */
const GAIN_MIN_BYTES = 4 * MiB;
/** Reports are up to two seconds old, and the followers may have filled up together with the leader. */
const CHECKS_IN_A_ROW = 3;

interface Volume {
  readonly full: boolean;
  readonly sizeBytes: number;
  /** The size that the log can reach on this volume. */
  readonly capacityBytes: number;
  /** The part of it that records must leave for packs. */
  readonly headroomBytes: number;
}

export interface FitnessParts {
  readonly replicated: Pick<Replicated, 'role' | 'members' | 'state' | 'transfer'>;
  readonly log: Volume & { readonly damage: string | null };
  readonly reports: Pick<Reports, 'capacities' | 'warnings'>;
  readonly routing: RouteHandoverParts['routing'] & Pick<Routing, 'atLeastAsRoutable'>;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  readonly out: Pick<PinoLogger, 'info' | 'warn'>;
}

/**
 * Ids of the loggers that should lead instead of this one, the preferred first; null for any follower. Empty: this one may lead. It is
 * also called on a follower.
 */
type Successors = () => readonly (string | null)[];

interface Check {
  readonly everyMs: number;
  readonly fault: () => LeaderFault | undefined;
  /** For log lines. */
  readonly text: () => string;
  readonly successors: Successors;
}

/** Runs until `signal` aborts. The simulation passes its own `repeat`. */
export function watchFitness(parts: FitnessParts, signal: AbortSignal, repeat = every): void {
  const unrouted = new RouteHandover(parts);
  const checks: readonly Check[] = [
    {
      everyMs: ROUTE_CHECK_MS,
      fault: () => unrouted.fault,
      text: () => `a pod that the leader Service cannot rely on (${unrouted.cause})`,
      successors: () => unrouted.successors(),
    },
    {
      everyMs: VOLUME_CHECK_MS,
      fault: () => 'log-damaged',
      text: () => 'a damaged log',
      successors: successorsOfDamaged(parts),
    },
    {
      everyMs: VOLUME_CHECK_MS,
      fault: () => 'disk-full',
      text: () => 'a full volume',
      successors: successorsOfFull(parts),
    },
  ];
  for (const check of checks) {
    const onRefused = (error: unknown): void =>
      parts.out.warn(
        `Cannot transfer leadership, although this logger has ${check.text()}: ${messageOf(error)}`,
      );
    repeat(check.everyMs, handOver(check, parts), onRefused, signal);
  }
}

function intactAmong(ids: readonly string[], { warnings }: FitnessParts['reports']): readonly string[] {
  const damaged = warnings.flatMap(({ code, logger }) => (code === 'log-damaged' ? logger : []));
  return ids.filter((id) => !damaged.includes(id));
}

/** Clients and lagging followers need records that a leader with a damaged log cannot read. */
function successorsOfDamaged({ log, reports, replicated, routing }: FitnessParts): Successors {
  return () => {
    if (log.damage === null) return [];
    const intact = intactAmong(routing.atLeastAsRoutable, reports);
    const followers = replicated.members.filter(({ role }) => role === 'follower');
    return intact.length > 0 && intact.length === followers.length ? [null] : intact;
  };
}

/** The members with clearly more room, if this volume is short of it and they are a majority. A smaller group could not commit more. */
function successorsOfFull({ log, reports, replicated, routing }: FitnessParts): Successors {
  let lastRoomBytes = Number.NEGATIVE_INFINITY;
  let checks = 0;
  return () => {
    const roomBytes = log.capacityBytes - log.sizeBytes - log.headroomBytes;
    const lostBytes = Math.max(0, lastRoomBytes - roomBytes);
    lastRoomBytes = roomBytes;
    const isShort = log.full || roomBytes < SHORT_BYTES + SHORT_SECONDS * lostBytes;
    const roomy = reports.capacities.filter(({ bytes }) => bytes >= capacityWorthHandover(log));
    checks = isShort && roomy.length >= majorityOf(replicated.members.length) ? checks + 1 : 0;
    const fit =
      log.damage === null ? intactAmong(routing.atLeastAsRoutable, reports) : routing.atLeastAsRoutable;
    const successors = roomy.map(({ logger }) => logger).filter((id) => fit.includes(id));
    return checks >= CHECKS_IN_A_ROW ? successors : [];
  };
}

/** A successor needs twice the room for records. If this volume cannot even take the packs that free space, room for those is enough. */
function capacityWorthHandover({ sizeBytes, capacityBytes, headroomBytes }: Volume): number {
  const freeBytes = capacityBytes - sizeBytes;
  const neededBytes =
    freeBytes < headroomBytes / 2
      ? headroomBytes / 2
      : Math.max(headroomBytes, 2 * freeBytes - headroomBytes);
  return sizeBytes + neededBytes + GAIN_MIN_BYTES;
}

/** Returns the periodic work: a transfer, if the check names successors. It rejects with the first refusal of a series. */
function handOver(
  { successors, fault, text }: Check,
  { replicated, out }: FitnessParts,
): () => Promise<void> {
  let tries = 0;
  return async () => {
    const candidates = successors();
    if (candidates.length === 0 || replicated.role.kind !== 'leader') {
      tries = 0;
      return;
    }
    if (replicated.state.leading?.transfer) return;
    const isFirst = tries === 0;
    if (isFirst) out.info({ event: 'unfit' }, `Handing over because of ${text()}`);
    // A candidate may accept and then fail to take over, so each attempt begins with another one.
    const first = tries % candidates.length;
    tries += 1;
    try {
      await transferToAny([...candidates.slice(first), ...candidates.slice(0, first)], replicated, fault());
    } catch (error) {
      if (isFirst) throw error;
    }
  };
}

/** Rejects with the last refusal if none of them can take over. */
async function transferToAny(
  candidates: readonly (string | null)[],
  replicated: Pick<Replicated, 'transfer'>,
  fault: LeaderFault | undefined,
): Promise<void> {
  let refusal: unknown;
  for (const candidate of candidates) {
    try {
      await replicated.transfer(candidate, 'unfit', fault);
      return;
    } catch (error) {
      refusal = error;
    }
  }
  throw refusal;
}
