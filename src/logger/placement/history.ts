// What the loggers remember about the spread of their pods. They report it to each other, and each keeps it on its volume, so it outlasts a
// restart of all as well as a replaced volume.
import type { CriticalNode } from '../../common/contract/index.ts';
import { type FieldsOf, object, whole } from '../../common/lib/shapes.ts';

export type Component = CriticalNode['component'];

export interface History {
  /** When the pods were last seen spread, in milliseconds since 1970; 0 for never. */
  readonly spreadMs: number;
  /** Since then. */
  readonly evictions: number;
}

export type Histories = Readonly<Record<Component, History>>;

export const NEVER_SPREAD: Histories = {
  logger: { spreadMs: 0, evictions: 0 },
  consul: { spreadMs: 0, evictions: 0 },
};

const HISTORY: FieldsOf<History> = { spreadMs: whole, evictions: whole };
export const isHistories = object({ logger: object(HISTORY), consul: object(HISTORY) }) as (
  value: unknown,
) => value is Histories;

export const wasSpread = ({ spreadMs }: History): boolean => spreadMs > 0;

export const isLater = (one: History, other: History): boolean =>
  one.spreadMs === other.spreadMs ? one.evictions > other.evictions : one.spreadMs > other.spreadMs;
