// The JSON of /search/trouble (docs/reference/trouble.md).
import { count, flag, INT64, object, text, type ValueOf } from './schema.ts';
import { SEARCH_CHANGES, SEARCH_PATTERN, SEARCH_PROGRESS } from './search.ts';

/** The worst first. */
export const ALERTING_KINDS = ['crash', 'kubernetes', 'requests', 'errors', 'silence'] as const;
export type AlertingKind = (typeof ALERTING_KINDS)[number];
export const TROUBLE_KINDS = [...ALERTING_KINDS, 'limited'] as const;

/** The least first. */
export const URGENCIES = ['none', 'warning', 'critical'] as const;
export type Urgency = (typeof URGENCIES)[number];

export const TROUBLE_PARAMETERS = {
  limit: { default: 100, max: 1000 },
  periodMs: 3_600_000,
  maxAgeMs: 30_000,
} as const;

export { TROUBLE_UNKNOWN } from './search-terms.ts';

/** The title of an incomplete answer that has found trouble. `title` begins with the number of workloads. */
export const atLeast = (title: string): string => `At least ${title}`;

const time = (description: string) =>
  ({ ...INT64, description: `${description}, in milliseconds since 1970` }) as const;

const NAMES = {
  cluster: { ...text, description: 'Only if the lines are from several, or the query selects by cluster' },
  namespace: text,
  workload: { ...text, description: 'The workload, or else the pod or the service' },
} as const;
const OPTIONAL_NAMES = ['cluster', 'namespace', 'workload'] as const;

const TROUBLE_ROW = object(
  {
    ...NAMES,
    kind: { enum: TROUBLE_KINDS },
    problem: { ...text, description: 'What is wrong and how often, for people' },
    count: {
      ...count,
      description: 'Crashes, warnings, failed requests, errors or dropped lines. 0 for silence',
    },
    urgency: {
      enum: URGENCIES,
      description:
        'The severity of the alert that it deserves now: `none` if it has ended or may heal by itself',
    },
    since: time('When it began'),
    orEarlier: { ...flag, description: 'It was already so in the oldest lines that were counted' },
    partial: {
      ...flag,
      description:
        'Only if the search was cut short before it had read what this row needs: `count` may be higher, and `since` earlier',
    },
    limited: {
      ...flag,
      description: 'Only if a limit drops lines of the workload, so that counts of its lines are too low',
    },
    ended: time('Only if it is over: about when it last occurred'),
    silentSince: time(
      'Only if its collector sends nothing, so that the row shows the last known state: since when',
    ),
    new: { ...flag, description: 'It began in the period' },
    cause: { ...text, description: 'Real messages, one on each line. Omitted if time ran out' },
    example: SEARCH_PATTERN.properties.example,
    rollout: time('The last rollout in the half hour before it began'),
    query: { ...text, description: 'Selects the lines that show it' },
  },
  [...OPTIONAL_NAMES, 'partial', 'limited', 'ended', 'silentSince', 'cause', 'example', 'rollout'],
);
export interface TroubleRow extends ValueOf<typeof TROUBLE_ROW> {}

const { kind } = SEARCH_CHANGES.properties.events.items.properties;
const times = { type: 'array', items: time('One of the latest 100') } as const;

export const SEARCH_TROUBLE = object(
  {
    trouble: { type: 'array', description: 'One row for each workload, the worst first', items: TROUBLE_ROW },
    troubleCount: { ...count, description: 'Rows before `limit`' },
    title: { ...text, description: 'For people: the result in a few words' },
    checked: { ...text, description: 'For people: what was checked, and what could not be' },
    events: {
      type: 'array',
      description: 'The crashes and rollouts in the period, also of healthy workloads',
      items: object({ kind, ...NAMES, times }, OPTIONAL_NAMES),
    },
    matches: { ...count, description: 'Lines and Events that were counted' },
    complete: { ...flag, description: 'False if rows or causes may be missing. `checked` says why' },
    unwatched: {
      type: 'array',
      description: 'The searched clusters whose watcher is not known to work. Only the leader reports them',
      items: object(
        {
          cluster: { ...text, description: 'The name of a remote cluster. Omitted for the local one' },
          blind: {
            ...flag,
            description: 'Problems of its pods may be missing. False while the leader is too new to tell',
          },
          since: time('When its watcher last worked, or else when the leader was elected'),
        },
        ['cluster'],
      ),
    },
    hints: SEARCH_CHANGES.properties.hints,
    ...SEARCH_PROGRESS.properties,
  },
  ['unwatched', 'hints', 'reachedTime'],
);
export interface SearchTrouble extends ValueOf<typeof SEARCH_TROUBLE> {}

/** The names of these schemas in the OpenAPI document. */
export const TROUBLE_SCHEMAS = { TroubleRow: TROUBLE_ROW, SearchTrouble: SEARCH_TROUBLE };
