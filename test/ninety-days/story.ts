// What happens on each day. The story depends only on the seed and the form, never on what the loggers do.
import type { Random } from '../support/random.ts';
import { DECLARED } from './chart.ts';
import { DAY_MS } from './clock.ts';
import type { UserTopic } from './model.ts';

export interface Form {
  /** The test stops on each of this many days. */
  readonly stepDays: number;
  readonly lastDay: number;
  readonly previewsPerStep: number;
}

/** Twenty previews a day make 600 topics within the retention. */
export const LONG: Form = { stepDays: 1, lastDay: 90, previewsPerStep: 20 };
export const SHORT: Form = { stepDays: 6, lastDay: 48, previewsPerStep: 4 };

export interface Output {
  readonly namespace: string;
  readonly lines: number;
  readonly lineBytes: number;
}

export interface Day {
  readonly number: number;
  /** Namespaces. Those that are deleted go first, so one may be in both lists. */
  readonly deleted: readonly string[];
  readonly created: readonly string[];
  readonly upgrades: boolean;
  readonly newTopics: readonly UserTopic[];
  /** Users' topics that get lines, in their last partition. */
  readonly appended: readonly string[];
  readonly output: readonly Output[];
  /** Follows the usual output. */
  readonly flood: Output | null;
  /** A namespace that writes its first lines while a follower is behind. */
  readonly newcomer: string;
  /** Gets the right to the audit, which its predecessor loses. */
  readonly auditor: string | null;
  /** The administrator creates this topic and deletes it. */
  readonly scratchTopic: string;
  /** The number of deletions that a stranger and a team each try afterwards. */
  readonly refusals: number;
  /** The leader gets it in the middle of the output. */
  readonly signal: 'SIGKILL' | 'SIGTERM' | null;
}

/** Takes more than half of the budget, so that equal shares would make it give way to a flood. */
export const PRODUCTION = 'shop';
const STEADY = [DECLARED.namespace, 'batch', 'staging'];
/** Exists all the time, but is silent for so long that its topic may be deleted. */
const QUARTERLY = { namespace: 'reports', days: [0, 6, 48, 90] };
const UPGRADE_DAY = 12;
/** The second comes when the first has expired, and from a namespace that is new. */
const FLOODS = new Map([
  [30, 'batch'],
  [66, 'load-test'],
]);
const RECREATION_DAYS = [6, 24, 48];
const AUDITOR_DAYS = [0, 36, 72];
const LONG_LINE_BYTES = 4000;
const SHORT_LINE_BYTES = 40;

/** With the days of their creation and of their last lines. */
const USER_TOPICS: readonly (UserTopic & { readonly from: number; readonly until: number })[] = [
  { name: 'pods-archive', partitions: 1, settings: {}, from: 0, until: 18 },
  { name: 'podsx', partitions: 1, settings: { 'retention.ms': '-1' }, from: 0, until: 90 },
  { name: 'pods.audit', partitions: 1, settings: { 'retention.ms': '-1' }, from: 12, until: 18 },
  { name: 'pods.alerts', partitions: 3, settings: {}, from: 12, until: 12 },
  {
    name: 'pods.debug',
    partitions: 1,
    settings: { 'retention.ms': String(8 * DAY_MS) },
    from: 12,
    until: 18,
  },
  { name: 'pods.unused', partitions: 1, settings: {}, from: 18, until: 0 },
];

export function storyOf(form: Form, random: Random): Day[] {
  const previews = new Previews(form, random);
  const little = (namespace: string): Output => ({
    namespace,
    lines: random.whole(1, 4),
    lineBytes: SHORT_LINE_BYTES,
  });
  const days: Day[] = [];
  for (let number = 0; number <= form.lastDay; number += form.stepDays) {
    const { deleted, created, writing } = previews.next(number);
    const flooder = FLOODS.get(number);
    if (number === 0) created.push(PRODUCTION, QUARTERLY.namespace, ...STEADY);
    if (flooder !== undefined && !STEADY.includes(flooder)) created.push(flooder);
    if (RECREATION_DAYS.includes(number)) for (const names of [deleted, created]) names.push('staging');
    if (QUARTERLY.days.includes(number)) writing.push(QUARTERLY.namespace);
    const production = { namespace: PRODUCTION, lines: 30 * form.stepDays, lineBytes: LONG_LINE_BYTES };
    const newcomer = `newcomer-${number}`;
    created.push(newcomer);
    if (number > 0) deleted.push(days.at(-1).newcomer);
    days.push({
      number,
      deleted,
      created,
      upgrades: number === UPGRADE_DAY,
      newTopics: USER_TOPICS.filter(({ from }) => from === number),
      appended: USER_TOPICS.filter(({ from, until }) => from <= number && number <= until).map(
        ({ name }) => name,
      ),
      output: [production, ...[...STEADY, ...writing].map(little)],
      flood: flooder === undefined ? null : { namespace: flooder, lines: 1600, lineBytes: LONG_LINE_BYTES },
      newcomer,
      auditor: AUDITOR_DAYS.includes(number) ? `auditor-since-day-${number}` : null,
      scratchTopic: `scratch-${number}`,
      refusals: flooder === undefined ? 1 : 150,
      signal: random.weighted([
        [6, null],
        [2, 'SIGKILL'],
        [1, 'SIGTERM'],
      ]),
    });
  }
  return days;
}

/** Namespaces that live for a few steps. Some take the name of an earlier one, whose lines may or may not have expired. */
class Previews {
  readonly #form: Form;
  readonly #random: Random;
  /** The day of each one's deletion. */
  readonly #living = new Map<string, number>();
  readonly #freeNames: string[] = [];
  #count = 0;

  constructor(form: Form, random: Random) {
    this.#form = form;
    this.#random = random;
  }

  next(day: number): { deleted: string[]; created: string[]; writing: string[] } {
    const random = this.#random;
    const deleted = [...this.#living.keys()].filter((name) => this.#living.get(name) <= day);
    for (const name of deleted) this.#living.delete(name);
    this.#freeNames.push(...deleted);
    const older = [...this.#living.keys()].filter(() => random.chance(0.3));
    const created = Array.from({ length: this.#form.previewsPerStep }, () => `preview-${this.#count++}`);
    if (this.#freeNames.length > 0)
      created.push(...this.#freeNames.splice(random.below(this.#freeNames.length), 1));
    for (const name of created) this.#living.set(name, day + random.whole(1, 3) * this.#form.stepDays);
    return { deleted, created, writing: [...older, ...created] };
  }
}
