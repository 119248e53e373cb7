// The text of the status line: who leads, how many records are committed, and how far the followers are behind. The leader answers this
// once a second.

import type { Status } from '../../common/contract/index.ts';
import { grouped } from '../../common/lib/text.ts';
import type { StackEvent } from './events.ts';
import { statusOf } from './logger-api.ts';

const ASK_EVERY_MS = 1_000;

type Leader = Pick<Extract<StackEvent, { event: 'leader' }>, 'id' | 'epoch'>;

/** What the leader answered at a monotonic time. */
export interface Sample extends Pick<Status, 'role' | 'offsets' | 'members'> {
  readonly atMs: number;
}

export class StatusLine {
  readonly #show: (text: string) => void;
  readonly #apis = new Map<string, string>();
  #leader: Leader | null = null;
  #last: Sample | null = null;
  /** Null before `ready` and from `stopping` on. */
  #timer: NodeJS.Timeout | null = null;

  constructor(show: (text: string) => void) {
    this.#show = show;
  }

  onEvent(event: StackEvent): void {
    if (event.event === 'ready') {
      for (const { id, api } of event.loggers) this.#apis.set(id, api);
      this.#timer = setInterval(() => void this.#ask(), ASK_EVERY_MS);
    } else if (event.event === 'stopping') {
      clearInterval(this.#timer ?? undefined);
      this.#timer = null;
    } else if (event.event === 'leader') this.#leader = event;
    else if (event.event === 'exit' && event.id === this.#leader?.id) this.#leader = null;
    else return;
    this.#show(this.#timer ? leaderText(this.#leader) : '');
  }

  async #ask(): Promise<void> {
    const leader = this.#leader;
    const api = this.#apis.get(leader?.id ?? '');
    if (!leader || api === undefined) return;
    const status = await statusOf(api);
    if (!this.#timer || leader !== this.#leader) return; // it has changed meanwhile
    const sample = status && { ...status, atMs: performance.now() };
    this.#show(statusText(leader, sample, this.#last));
    this.#last = sample;
  }
}

const leaderText = (leader: Leader | null): string =>
  leader ? `${leader.id} leads in epoch ${leader.epoch}` : 'no leader';

/** The rate is that since the `last` sample. */
export function statusText(leader: Leader, sample: Sample | null, last: Sample | null): string {
  if (!sample) return `${leaderText(leader)} · does not answer`;
  if (sample.role !== 'leader') return leaderText(null);
  const followers = sample.members.filter(({ id }) => id !== leader.id);
  const lags = followers
    .sort(byId)
    .map(({ id, connected, lag }) => `${id} ${connected ? grouped(lag ?? 0) : 'down'}`);
  return [
    leaderText(leader),
    ...(last ? [`${grouped(perSecond(sample, last))}/s`] : []),
    ...(lags.length > 0 ? [`lag: ${lags.join(', ')}`] : []),
  ].join(' · ');
}

const byId = (one: { id: string }, other: { id: string }): number => one.id.localeCompare(other.id);

const perSecond = (sample: Sample, last: Sample): number =>
  Math.max(0, Math.round(((sample.offsets.commit - last.offsets.commit) * 1000) / (sample.atMs - last.atMs)));
