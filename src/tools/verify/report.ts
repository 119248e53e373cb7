// The kinds of anomalies that a history can have, and the findings, each with the calls that show it. A broken log may
// have thousands: all are counted, and the first of each kind are kept.
import { oneLine } from '../../common/lib/text.ts';

export const ANOMALIES = {
  lost: 'an acknowledged or read record is not in the log',
  'wrong-offset': 'an acknowledged record is not at the offset in its acknowledgement',
  'wrong-epoch': 'an acknowledged record does not have the epoch in its acknowledgement',
  'bad-acknowledgement': 'an acknowledgement does not fit what was sent',
  'two-values': 'one offset has had two values',
  'record-changed': 'a record has had two epochs or timestamps',
  'two-offsets': 'one record was seen at one offset and then at another',
  duplicate: 'a record that was sent once is in the log twice',
  'refused-stored': 'a refused record is in the log',
  phantom: 'a record in the log was never sent',
  'before-sent': 'a record was read before it was sent',
  hole: 'offsets are missing between records',
  'torn-batch': 'only a part of a batch was stored, or its records are apart',
  order: 'a record was sent after others were known, and has a lower offset',
  'producer-order': 'records of an exactly-once producer are not in the order in which it sent them',
  'stale-read': 'a linearizable read does not see what was known before it began',
  'read-back': 'the commit offset of a logger went back',
  'beyond-commit': 'a read returned records above the commit that it reported',
  'epoch-falls': 'a later record has a lower epoch',
  'time-falls': 'a later record has an earlier timestamp',
  'group-skip': 'a consumer group skipped a record',
  'group-rewind': 'a consumer group got a record again after it had committed a higher offset',
} as const;

export type AnomalyKind = keyof typeof ANOMALIES;

/** A call that shows the anomaly. */
export interface Evidence {
  readonly file: string;
  readonly line: number;
  readonly text: string;
}

export interface Anomaly {
  readonly kind: AnomalyKind;
  readonly message: string;
  readonly evidence: readonly Evidence[];
}

const KEPT_OF_A_KIND = 100;

export class Findings {
  readonly #kept = new Map<AnomalyKind, Anomaly[]>();
  readonly #counts = new Map<AnomalyKind, number>();

  /** Calls `evidence` only if the finding is kept. */
  add(kind: AnomalyKind, message: string, evidence: () => readonly Evidence[]): void {
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
    const kept = this.#kept.get(kind) ?? [];
    if (kept.length >= KEPT_OF_A_KIND) return;
    kept.push({ kind, message, evidence: evidence() });
    this.#kept.set(kind, kept);
  }

  /** In the order of ANOMALIES. */
  get anomalies(): Anomaly[] {
    return kinds.flatMap((kind) => this.#kept.get(kind) ?? []);
  }

  get counts(): Readonly<Partial<Record<AnomalyKind, number>>> {
    return Object.fromEntries(
      kinds.filter((kind) => this.#counts.has(kind)).map((kind) => [kind, this.#counts.get(kind)]),
    );
  }
}

const kinds = Object.keys(ANOMALIES) as AnomalyKind[];

export interface Report {
  /** `unknown`: no anomaly was found, but the history is too incomplete to exclude one. */
  readonly verdict: 'valid' | 'invalid' | 'unknown';
  readonly anomalies: readonly Anomaly[];
  /** Includes findings that `anomalies` does not keep. */
  readonly counts: Readonly<Partial<Record<AnomalyKind, number>>>;
  readonly summary: {
    /** The histories. None if running loggers were compared. */
    readonly files: readonly string[];
    readonly appends: Readonly<Record<'ok' | 'refused' | 'unknown', number>>;
    /** Records in the log whose append had an unknown outcome. */
    readonly unknownStored: number;
    readonly reads: number;
    /** The number of different offsets that were read. */
    readonly offsets: number;
    readonly finals: readonly {
      readonly logger: string;
      readonly from: number;
      readonly to: number;
      readonly complete: boolean;
    }[];
    readonly expired: number;
    readonly unread: number;
  };
  /** Why the verdict is `unknown`, and other limitations. */
  readonly notes: readonly string[];
}

// The report as text: first the verdict, then each kind of anomaly with the calls that show it.

/** Findings shown per kind. `--json` has more. */
const SHOWN_OF_A_KIND = 5;

export function reportText(report: Report): string {
  return [headline(report), '', ...summaryLines(report), ...notesLines(report), ...kindLines(report)]
    .map(oneLine)
    .join('\n')
    .concat('\n');
}

const plural = (count: number, one: string): string => `${count} ${count === 1 ? one : `${one}s`}`;

function headline({ verdict, counts }: Report): string {
  if (verdict === 'valid') return 'Valid: no anomaly was found.';
  if (verdict === 'unknown')
    return 'Unknown: no anomaly was found, but the records that were read are not enough to rule one out.';
  const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
  const kinds = Object.entries(counts).map(([kind, count]) => `${kind} ${count}`);
  return `INVALID: ${total === 1 ? '1 anomaly' : `${total} anomalies`} (${kinds.join(', ')}).`;
}

function summaryLines({ summary }: Report): string[] {
  const { files, appends, unknownStored, reads, offsets, finals, expired, unread } = summary;
  // A check of running loggers has no recorded calls.
  const hasCalls = files.length > 0;
  const calls = [
    `appends   ${appends.ok} acknowledged, ${appends.refused} refused, ${appends.unknown} unknown (${plural(unknownStored, 'record')} of these stored)`,
    `reads     ${reads}, of ${plural(offsets, 'offset')}`,
  ];
  return [
    ...(hasCalls ? calls : []),
    ...finals.map(
      ({ logger, from, to, complete }) =>
        `${hasCalls ? 'final   ' : 'compared'}  ${logger}: ${from === to ? 'no records' : `offsets ${from} to ${to - 1}`}${complete ? '' : ', incomplete'}`,
    ),
    ...(expired > 0
      ? [`expired   ${plural(expired, 'acknowledged record')}: deleted by retention before a read`]
      : []),
    ...(unread > 0 ? [`unread    ${plural(unread, 'acknowledged record')}`] : []),
  ];
}

const notesLines = ({ notes }: Report): string[] => notes.map((note) => `note      ${note}`);

function kindLines({ anomalies, counts }: Report): string[] {
  return (Object.keys(counts) as AnomalyKind[]).flatMap((kind) => {
    const shown = anomalies.filter((anomaly) => anomaly.kind === kind).slice(0, SHOWN_OF_A_KIND);
    const more = (counts[kind] ?? 0) - shown.length;
    return [
      '',
      `${kind}: ${ANOMALIES[kind]}`,
      ...shown.flatMap(anomalyLines),
      ...(more > 0 ? [`  and ${more} more`] : []),
    ];
  });
}

const anomalyLines = ({ message, evidence }: Anomaly): string[] => [
  `  ${message}`,
  ...evidence.map(({ file, line, text }) => `    ${file}:${line}: ${text}`),
];
