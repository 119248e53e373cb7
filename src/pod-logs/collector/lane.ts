// The batch that is being read for one topic, and the containers that take turns in it.
import { type Entry, sizeOf } from '../shipping/otlp.ts';
import type { TopicSettings } from '../shipping/settings.ts';
import type { Container } from './container.ts';
import type { Source } from './source.ts';

export interface Tracked {
  readonly key: string;
  readonly source: Source;
  readonly container: Container;
  readonly foundMs: number;
  lane: Lane;
  isGone: boolean;
  /** Its lines are skipped, because its pod was deleted before the API could name it. */
  isUnnamed: boolean;
}

export class Lane {
  readonly topic: TopicSettings;
  /** A topic has a second lane for the containers whose files are deleted. Its batches do not delay those of the first. */
  readonly isDeferred: boolean;
  /** The containers that need a turn. One that needs another goes to the end. */
  readonly waiting = new Set<Tracked>();
  /** The containers whose positions belong in the next batch, or null for those that are finished. */
  readonly changed = new Map<string, Tracked | null>();
  /** The length of each container's entries, and the time of the last. */
  readonly shares = new Map<Tracked, { chars: number; seconds: number }>();
  entries: Entry[] = [];
  sizeBytes = 0;
  flushedMs = -Infinity;
  /** When the latest turn began that found the batch empty. */
  firstMs = 0;
  /** A container has appeared or gone, so a kill could lose its lines without a trace. */
  isUrgent = false;
  /** A container has unread lines, while its saved position says that it has none. */
  hasUnsaved = false;

  constructor(topic: TopicSettings, isDeferred: boolean) {
    this.topic = topic;
    this.isDeferred = isDeferred;
  }

  /** `chars` is how much of the log the entry stands for. */
  add(tracked: Tracked, entry: Entry, chars = entry.text.length): void {
    this.sizeBytes += sizeOf(entry, this.entries.at(-1));
    this.entries.push(entry);
    const share = this.shares.get(tracked);
    if (share === undefined) this.shares.set(tracked, { chars, seconds: entry.seconds });
    else {
      share.chars += chars;
      share.seconds = entry.seconds;
    }
  }

  /** After its batch is in the queue. */
  clear(): void {
    this.changed.clear();
    this.shares.clear();
    this.entries = [];
    this.sizeBytes = 0;
    this.isUrgent = false;
    this.hasUnsaved = false;
  }
}
