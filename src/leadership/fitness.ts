// A leader hands over if it has a fault, or if its volume is full and those of a majority are not.
import type { Logger as PinoLogger } from 'pino';
import { messageOf } from '../errors.ts';
import { everySecond } from '../lib/periodic.ts';
import { majorityOf } from '../replica/index.ts';
import type { LabelKeeper } from './label-keeper.ts';
import type { Reports } from './reports.ts';
import type { Replicated } from './role.ts';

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
  readonly replicated: Pick<Replicated, 'role' | 'members' | 'transfer'>;
  readonly log: Volume & { readonly damage: string | null };
  readonly reports: Pick<Reports, 'capacities' | 'warnings'>;
  readonly label: Pick<LabelKeeper, 'successors' | 'state'>;
  readonly out: PinoLogger;
}

/** Runs until `signal` aborts. */
export function watchFitness(parts: FitnessParts, signal: AbortSignal): void {
  const { replicated, out } = parts;
  const stays =
    (where: string) =>
    (error: unknown): void =>
      out.warn(`Leadership stays with ${where}: ${messageOf(error)}`);
  handOver(successorsOfDamaged(parts), replicated, stays('a damaged log'), signal);
  handOver(successorsOfUnlabelled(parts), replicated, stays('a logger whose pod cannot be labelled'), signal);
  handOver(successorsOfFull(parts), replicated, stays('a full volume'), signal);
}

/**
 * Ids of the loggers that should lead instead of this one, the preferred first; null for any follower. Empty: this one may lead. It is
 * called once a second, also on a follower.
 */
type Successors = () => readonly (string | null)[];

/**
 * Clients and lagging followers need records that a leader with a damaged log cannot read. Members that report damage are no successors, so
 * leadership does not go back and forth.
 */
function successorsOfDamaged({ log, reports, replicated }: FitnessParts): Successors {
  return () => {
    if (log.damage === null) return [];
    const damaged = reports.warnings.flatMap(({ code, logger }) => (code === 'log-damaged' ? logger : []));
    const followers = replicated.members.filter(({ role }) => role === 'follower').map(({ id }) => id);
    const intact = followers.filter((id) => !damaged.includes(id));
    return intact.length > 0 && intact.length === followers.length ? [null] : intact;
  };
}

/**
 * Names successors in one leadership only, until the pod has had the leader's label again. The others may have the same fault, and a leader
 * with a fault is better than one that changes every second.
 */
function successorsOfUnlabelled({ label, replicated }: FitnessParts): Successors {
  let state: 'fit' | 'leaving' | 'left' = 'fit';
  return () => {
    const leads = replicated.role.kind === 'leader';
    if (!leads && state === 'leaving') state = 'left';
    const { wanted, inSync } = label.state();
    if (wanted === 'leader' && inSync) state = 'fit';
    const candidates = leads && state !== 'left' ? label.successors() : [];
    if (candidates.length > 0) state = 'leaving';
    return candidates;
  };
}

/** The members with clearly more room, if this volume is short of it and they are a majority. A smaller group could not commit more. */
function successorsOfFull({ log, reports, replicated }: FitnessParts): Successors {
  let lastRoomBytes = Number.NEGATIVE_INFINITY;
  let checks = 0;
  return () => {
    const roomBytes = log.capacityBytes - log.sizeBytes - log.headroomBytes;
    const lostBytes = Math.max(0, lastRoomBytes - roomBytes);
    lastRoomBytes = roomBytes;
    const isShort = log.full || roomBytes < SHORT_BYTES + SHORT_SECONDS * lostBytes;
    const roomy = reports.capacities.filter(({ bytes }) => bytes >= capacityWorthHandover(log));
    checks = isShort && roomy.length >= majorityOf(replicated.members.length) ? checks + 1 : 0;
    return checks >= CHECKS_IN_A_ROW ? roomy.map(({ logger }) => logger) : [];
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

/** Transfers leadership whenever `successors` names any. */
function handOver(
  successors: Successors,
  replicated: Pick<Replicated, 'role' | 'transfer'>,
  onRefused: (error: unknown) => void,
  signal: AbortSignal,
): void {
  let tries = 0;
  const leave = async (): Promise<void> => {
    const candidates = successors();
    if (candidates.length === 0 || replicated.role.kind !== 'leader') {
      tries = 0;
      return;
    }
    const isFirst = tries === 0;
    // A candidate may accept and then fail to take over, so each attempt begins with another one.
    const first = tries % candidates.length;
    tries += 1;
    // Tried again every second until it works, but reported once.
    await transferToAny([...candidates.slice(first), ...candidates.slice(0, first)], replicated).catch(
      (error: unknown) => {
        if (isFirst) onRefused(error);
      },
    );
  };
  everySecond(leave, onRefused, signal);
}

/** Rejects with the last refusal if none of them can take over. */
async function transferToAny(
  candidates: readonly (string | null)[],
  replicated: Pick<Replicated, 'transfer'>,
): Promise<void> {
  let refusal: unknown;
  for (const candidate of candidates) {
    try {
      await replicated.transfer(candidate, 'unfit');
      return;
    } catch (error) {
      refusal = error;
    }
  }
  throw refusal;
}
