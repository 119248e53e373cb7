// Decides which alerts fire. An alert ends only on evidence that its problem has ended, and keeps its labels until then.
// Time is counted in rounds, each of which has one trouble list or a failed search.
import { deservesWarning, type Unwatched } from '../../common/contract/collectors.ts';
import { TROUBLE_KINDS, type TroubleRow, URGENCIES } from '../../common/contract/trouble.ts';
import { grouped } from '../../common/lib/text.ts';
import {
  type Alert,
  adoptedOf,
  BLIND_ALERT,
  blindAlertOf,
  type Content,
  CUT_ALERT,
  cutAlertOf,
  isVerdict,
  type Names,
  namesOf,
  type Row,
  SEARCH_KIND,
  type Texts,
  type Wording,
  workloadAlertOf,
} from './alert.ts';
import type { List } from './lists.ts';

/** Alertmanager resolves an alert by itself if it is not sent again for this long. That is enough to reschedule or repair the sender. */
export const LIFETIME_MS = 3_600_000;
/** An end lies this far in the past. Otherwise an Alertmanager whose clock is behind would keep the later end that it already has. */
const SKEW_MS = 30_000;

export const ROUNDS = {
  /** An alert ends when so many lists in a row lack its problem. */
  ending: 2,
  /** After an outage the collectors have a backlog. Up to this many lists then end no alert, and start none for a silence. */
  recovery: 4,
  /** Between two crashes, a workload's row may show a lesser problem, or one that is not urgent yet. The kubelet restarts a container well within this time. */
  fading: 30,
  /** So many rounds in a row without a whole list count as a cut list. */
  incomplete: 10,
} as const;

/** A problem that is older when it is first listed comes from late lines, and the lines that end it may be just behind. */
const FRESH_MS = 2 * 60_000;

/** The rounds of an overloaded logger are slow, so this time without a whole list counts like `ROUNDS.incomplete`. */
const INCOMPLETE_MS = 5 * 60_000;

/** Each round begins this many suspects further down the list. */
const SUSPECTS_STEP = 10;

export interface Policy extends Wording {
  readonly kinds: readonly TroubleRow['kind'][];
  /** The maximum number of alerts of each severity. Warnings therefore cannot use up the room for crashes. */
  readonly limit: number;
}

interface Firing {
  content: Content;
  startsMs: number;
  /** Its labels are fixed once an Alertmanager may have them. */
  isSent: boolean;
  /** False while it may be over. Sending it then could revive it on an Alertmanager where it has ended. */
  isDue: boolean;
  /** The lists in a row that lacked its problem. */
  absences: number;
  /** The last round that had evidence about it, or that asked for some. */
  checkedRound: number;
}

const workloadKeyOf = (names: Names): string => JSON.stringify(namesOf(names));
/** A workload has one alert of each class. A warning about its lines, which may be silenced, must not hide one about its pods. */
const classOf = (severity = '', kind?: string): string =>
  severity === 'warning' && !isVerdict(kind) ? 'lines' : severity;
const keyOf = (names: Names, severity?: string, kind?: string): string =>
  `${classOf(severity, kind)} ${workloadKeyOf(names)}`;
const isAboutList = ({ labels }: Content): boolean =>
  labels.alertname === CUT_ALERT || labels.alertname === BLIND_ALERT;
const listKeyOf = (alertname = '', cluster = ''): string => `${alertname} ${cluster}`;
function keyOfAlert(content: Content): string {
  const { labels } = content;
  return isAboutList(content)
    ? listKeyOf(labels.alertname, labels.cluster)
    : keyOf(labels, labels.severity, labels.kind);
}
const rankOf = (kind = ''): number => (TROUBLE_KINDS as readonly string[]).indexOf(kind);

function hides(row: Row, { kind, severity = '' }: Texts): boolean {
  const excess = URGENCIES.indexOf(row.urgency) - (URGENCIES as readonly string[]).indexOf(severity);
  return excess > 0 || (excess === 0 && rankOf(row.kind) < rankOf(kind));
}

export class Ledger {
  readonly #policy: Policy;
  readonly #firing = new Map<string, Firing>();
  /** For Alertmanagers that have not received the end of an alert yet. The oldest comes first. */
  readonly #resolved = new Map<string, Alert>();
  /** The workloads in this round's list, and in the list before it. Null if there was no such round. */
  #listed: ReadonlySet<string> | null = null;
  #listedBefore: ReadonlySet<string> | null = null;
  #suspects: readonly Row[] = [];
  /** The late problems of the last list. Their alerts start in the next round, unless its list shows that they are over. */
  #waiting: readonly Row[] = [];
  #round = 0;
  #failedRounds = 0;
  #recoveredRound = 0;
  /** The rounds since the last whole list, and the time of the first. */
  #incomplete: { rounds: number; readonly sinceMs: number } | null = null;

  constructor(policy: Policy) {
    this.#policy = policy;
  }

  /** The number of workload alerts. */
  get size(): number {
    return this.#workloadAlerts().length;
  }

  /** Whether an alert has started that no delivery has taken yet. */
  get hasUnsent(): boolean {
    return this.#firing.values().some(({ isSent }) => !isSent);
  }

  get #sizeMax(): number {
    return 2 * this.#policy.limit + 1;
  }

  /** Takes over the active alerts that this sender posted before it was restarted. */
  adopt(alerts: readonly Alert[]): void {
    for (const alert of alerts) {
      if (alert.annotations.sender !== this.#policy.sender || alert.labels.kind === SEARCH_KIND) continue;
      const content = adoptedOf(alert, this.#policy);
      const key = keyOfAlert(content);
      const known = this.#firing.get(key);
      if (known?.isSent || this.#resolved.has(labelsKeyOf(content))) continue;
      const startsMs = Date.parse(alert.startsAt);
      if (known !== undefined) {
        known.content = { ...known.content, labels: content.labels };
        known.startsMs = startsMs;
        known.isSent = true;
      } else if (this.#firing.size < this.#sizeMax)
        this.#start(key, content, startsMs, { isSent: true, isDue: false });
    }
  }

  /** A round without a list. Every alert goes on. `reason` must have no log text. */
  hold(reason: string, nowMs: number): void {
    this.#round += 1;
    // A single failure is no outage. Otherwise occasional timeouts could keep every alert from ending.
    this.#recoveredRound = Math.max(
      this.#recoveredRound,
      this.#round + 1 + Math.min(this.#failedRounds, ROUNDS.recovery),
    );
    this.#failedRounds += 1;
    this.#listed ??= new Set();
    this.#startFor(this.#waiting, nowMs);
    this.#waiting = [];
    for (const alert of this.#firing.values()) alert.isDue = true;
    if (!this.#countIncomplete(nowMs)) return;
    const description = `The sender cannot fetch the trouble list (${reason}). Check its log, and run dlog health.`;
    this.#raise(cutAlertOf(description, this.#policy), nowMs);
  }

  /** Counts a round without a whole list. Returns whether that has lasted long enough for a warning. */
  #countIncomplete(nowMs: number): boolean {
    this.#incomplete ??= { rounds: 0, sinceMs: nowMs };
    this.#incomplete.rounds += 1;
    const { rounds, sinceMs } = this.#incomplete;
    return rounds >= ROUNDS.incomplete || nowMs - sinceMs >= INCOMPLETE_MS;
  }

  /** A round with the list of all workloads. */
  update(list: List, nowMs: number): void {
    this.#round += 1;
    this.#failedRounds = 0;
    this.#listedBefore = this.#listed;
    this.#listed = new Set([...list.rows, ...list.suspects].map(workloadKeyOf));
    this.#suspects = list.suspects;
    this.#review(list, this.#workloadAlerts(), nowMs);
    const ready = list.rows.filter((row) => !this.#mustWait(row, list.isWhole, nowMs));
    this.#waiting = list.rows.filter(
      (row) => row.kind !== 'silence' && this.#mustWait(row, list.isWhole, nowMs),
    );
    const isFull = this.#startFor(ready, nowMs) > 0 || this.#lacksRoomFor(list.suspects);
    if (list.isWhole) this.#incomplete = null;
    const staysIncomplete = !list.isWhole && this.#countIncomplete(nowMs);
    const cut = this.#firing.get(listKeyOf(CUT_ALERT));
    if (isFull || list.isCut || staysIncomplete) {
      const description = `${list.description} The limit is ${grouped(this.#policy.limit)} alerts of each severity.`;
      this.#raise(cutAlertOf(description, this.#policy), nowMs);
    } else if (cut !== undefined && list.isWhole) this.#miss(cut, ROUNDS.ending, nowMs);
    else if (cut !== undefined) cut.isDue = true;
    this.#reviewWatchers(list.unwatched ?? [], nowMs);
  }

  /** A new leader counts the blind time from its own start, so an alert goes on for as long as its cluster is listed at all. */
  #reviewWatchers(unwatched: readonly Unwatched[], nowMs: number): void {
    for (const alert of this.#firing.values()) {
      const { alertname, cluster } = alert.content.labels;
      if (alertname !== BLIND_ALERT) continue;
      if (unwatched.some((one) => one.cluster === cluster)) this.#confirm(alert, alert.content);
      else this.#miss(alert, ROUNDS.ending, nowMs);
    }
    for (const one of unwatched)
      if (deservesWarning(one, nowMs)) this.#raise(blindAlertOf(one, this.#policy), nowMs);
  }

  /** Starts or continues an alert about the list itself. */
  #raise(content: Content, nowMs: number): void {
    const key = keyOfAlert(content);
    const known = this.#firing.get(key);
    if (known === undefined) this.#start(key, content, nowMs);
    else this.#confirm(known, content);
  }

  /**
   * The workloads about which this round's list had no evidence: in turn, one with an alert and one that may need an alert. Alerts that are
   * ending come first, then those that were not checked for the longest time.
   */
  unchecked(): Names[] {
    const isEnding = ({ absences }: Firing): number => Number(absences > 0 && absences < ROUNDS.ending);
    const alerts = this.#workloadAlerts()
      .filter(({ checkedRound }) => checkedRound < this.#round)
      .sort((one, other) => isEnding(other) - isEnding(one) || one.checkedRound - other.checkedRound)
      .map(({ content }) => content.labels);
    const counts = this.#countsBySeverity();
    const suspects = this.#suspects.filter(
      (row) => this.#needsAlert(row) && (counts.get(row.urgency) ?? 0) < this.#policy.limit,
    );
    // Suspects whose problem is over stay in the list, and must not use up every turn.
    suspects.push(...suspects.splice(0, ((this.#round - 1) * SUSPECTS_STEP) % (suspects.length || 1)));
    const turns = Array.from({ length: Math.max(alerts.length, suspects.length) }, (_, at) => [
      alerts[at],
      suspects[at],
    ]);
    return turns.flat().filter((one) => one !== undefined);
  }

  /** Applies a list of only these workloads. Without it, their alerts could not start or end while the list of all workloads is cut. */
  recheck(list: List, asked: readonly Names[], nowMs: number): void {
    const keys = new Set(asked.map(workloadKeyOf));
    const alerts = this.#workloadAlerts().filter(({ content }) => keys.has(workloadKeyOf(content.labels)));
    this.#review(list, alerts, nowMs);
    for (const alert of alerts) alert.checkedRound = this.#round;
    // Whether a silence is a problem depends on the other workloads of its namespace.
    this.#startFor(
      list.rows.filter(({ kind }) => kind !== 'silence'),
      nowMs,
    );
  }

  /** The alerts to send now. An ended alert is the same object in each call. */
  outgoing(nowMs: number): { firing: Alert[]; resolved: Alert[] } {
    for (const [key, alert] of this.#resolved)
      if (this.#resolved.size > this.#sizeMax || isExpired(alert, nowMs)) this.#resolved.delete(key);
    const due = [...this.#firing.values()].filter(({ isDue }) => isDue);
    for (const alert of due) alert.isSent = true;
    return {
      firing: due.map((alert) => firingAt(alert, nowMs)),
      resolved: [...this.#resolved.values()],
    };
  }

  #workloadAlerts(): Firing[] {
    return [...this.#firing.values()].filter(({ content }) => !isAboutList(content));
  }

  #review({ rows, isWhole }: List, alerts: readonly Firing[], nowMs: number): void {
    const byWorkload = new Map(rows.map((row) => [workloadKeyOf(row), row]));
    for (const alert of alerts) {
      const { labels } = alert.content;
      const row = byWorkload.get(workloadKeyOf(labels));
      if (
        row &&
        keyOf(row, row.urgency, row.kind) === keyOfAlert(alert.content) &&
        this.#policy.kinds.includes(row.kind)
      )
        this.#confirm(alert, workloadAlertOf(row, this.#policy, nowMs));
      // A workload has one row, so a worse problem hides this one.
      else if (row && hides(row, labels)) this.#confirm(alert, alert.content);
      else if (isWhole) this.#miss(alert, row ? ROUNDS.fading : ROUNDS.ending, nowMs);
      else alert.isDue = true;
    }
  }

  /** A late problem waits for one round only after a whole list, because a logger that does not keep up may take minutes for the next. */
  #mustWait(row: Row, isWhole: boolean, nowMs: number): boolean {
    const wasListed = this.#listedBefore?.has(workloadKeyOf(row)) ?? true;
    // A silence rests on missing lines, which may still be in a collector's backlog.
    if (row.kind === 'silence') return !wasListed || !this.#isRecovered;
    return isWhole && !wasListed && row.since < nowMs - FRESH_MS;
  }

  /** Starts alerts for new rows. Returns the number of rows for which there is no room. Older alerts are never displaced. */
  #startFor(rows: readonly Row[], nowMs: number): number {
    const counts = this.#countsBySeverity();
    let leftOut = 0;
    for (const row of rows) {
      if (!this.#needsAlert(row)) continue;
      const severity = row.urgency;
      const count = counts.get(severity) ?? 0;
      counts.set(severity, count + 1);
      if (count >= this.#policy.limit) leftOut += 1;
      // Alertmanager skips its group_wait for an alert that has started earlier, and would notify of simultaneous crashes separately.
      else this.#start(keyOf(row, severity, row.kind), workloadAlertOf(row, this.#policy, nowMs), nowMs);
    }
    return leftOut;
  }

  #lacksRoomFor(rows: readonly Row[]): boolean {
    const counts = this.#countsBySeverity();
    const waiting = Map.groupBy(
      rows.filter((row) => this.#needsAlert(row)),
      ({ urgency }) => urgency,
    );
    return [...waiting].some(
      ([severity, { length }]) => (counts.get(severity) ?? 0) + length > this.#policy.limit,
    );
  }

  #needsAlert(row: Row): boolean {
    const keys = [
      keyOf(row, row.urgency, row.kind),
      keyOf(row, row.urgency, 'crash'),
      keyOf(row, 'critical'),
    ];
    const hasAlert = keys.some((key) => this.#firing.has(key));
    return !hasAlert && row.urgency !== 'none' && this.#policy.kinds.includes(row.kind);
  }

  #countsBySeverity(): Map<string | undefined, number> {
    const groups = Map.groupBy(this.#workloadAlerts(), ({ content }) => content.labels.severity);
    return new Map(Array.from(groups, ([severity, { length }]) => [severity, length]));
  }

  get #isRecovered(): boolean {
    return this.#round >= this.#recoveredRound;
  }

  #start(key: string, content: Content, startsMs: number, flags = { isSent: false, isDue: true }): void {
    this.#firing.set(key, {
      content,
      startsMs,
      ...flags,
      absences: 0,
      checkedRound: this.#round,
    });
    this.#resolved.delete(labelsKeyOf(content));
  }

  #confirm(alert: Firing, content: Content): void {
    alert.content = { ...content, labels: alert.content.labels };
    alert.isDue = true;
    alert.absences = 0;
    alert.checkedRound = this.#round;
  }

  #miss(alert: Firing, absencesMax: number, nowMs: number): void {
    alert.absences += 1;
    alert.isDue = false;
    alert.checkedRound = this.#round;
    if (alert.absences < absencesMax || !this.#isRecovered) return;
    this.#firing.delete(keyOfAlert(alert.content));
    this.#resolved.set(labelsKeyOf(alert.content), endedAt(alert, nowMs));
  }
}

/** The next alert of a workload may have another name or kind, and then does not replace the end of this one. */
const labelsKeyOf = (content: Content): string =>
  `${content.labels.alertname} ${content.labels.kind} ${keyOfAlert(content)}`;

type Started = Pick<Firing, 'content' | 'startsMs'>;

/** Alertmanager rejects an alert that ends before it starts. */
const timed = ({ content, startsMs }: Started, endsMs: number): Alert => ({
  ...content,
  startsAt: new Date(Math.min(startsMs, endsMs)).toISOString(),
  endsAt: new Date(endsMs).toISOString(),
});

export const firingAt = (alert: Started, nowMs: number): Alert => timed(alert, nowMs + LIFETIME_MS);
export const endedAt = (alert: Started, nowMs: number): Alert => timed(alert, nowMs - SKEW_MS);
/** By now, every Alertmanager has ended it by itself. */
export const isExpired = ({ endsAt }: Alert, nowMs: number): boolean =>
  Date.parse(endsAt) < nowMs - LIFETIME_MS;
