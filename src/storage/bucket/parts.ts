// What the bucket needs of a logger. The simulation passes its own.
import type { Clock } from '../../common/lib/clock.ts';
import type { MemoryBudget } from '../../common/memory/memory-budget.ts';
import type { Command, DurableLog, LogOffset } from '../log/index.ts';
import type { Stores } from './store.ts';

export interface BucketSettings {
  readonly url: string;
  readonly cluster: string;
  /** Everything committed is in the bucket within this time. */
  readonly backupMs: number;
  /** A backup also begins when this much is unsaved, so that the volume can drop it. */
  readonly backupBytes: number;
}

export interface BucketParts {
  readonly settings: BucketSettings;
  readonly stores: Stores;
  readonly memory?: MemoryBudget;
  readonly log: Pick<
    DurableLog,
    'tables' | 'cut' | 'partitions' | 'read' | 'bytesFrom' | 'full' | 'epochs' | 'end' | 'isTight' | 'layout'
  >;
  readonly replicated: {
    readonly role: { readonly kind: string; readonly epoch: number };
    readonly commit: LogOffset;
    readonly catchUp: string;
    readonly members: readonly { readonly uid: string }[];
    readonly time: { now(): number; certainMs(): number };
    confirmLeadership(): Promise<void>;
  };
  /** Appends commands in the turn of the call, and resolves once they are committed. */
  readonly command: (...commands: readonly Command[]) => Promise<void>;
  /** How long earlier backups stay, as the members have agreed. */
  readonly historyMs: () => number;
  /** A backup begins at once if the last one ends below this log offset. */
  readonly wantedBelow?: () => number;
  /** True if a majority of the members has this logger's URL and endpoint. */
  readonly isSharedStore: () => boolean;
  /** True if the members agree that the log may begin with this bucket. */
  readonly isWanted: () => boolean;
  readonly defaultTopic: () => string;
  readonly clock: Pick<Clock, 'now' | 'after'>;
  /** At least 12 random hexadecimal digits. */
  readonly random: () => string;
  readonly note: (text: string) => void;
}
