// The pages of a search, as dlog reads them: with a progress bar, and with a note if matches may be missing.
import { setTimeout as sleep } from 'node:timers/promises';
import type { SearchOptions, SearchPage } from '../../client/index.ts';
import { gapIn } from '../../common/contract/search.ts';
import { Deadline } from '../../common/lib/deadline.ts';
import { CliError } from '../failures.ts';
import { SearchBar } from '../progress.ts';
import { noteDeletion, type SearchContext } from './matching.ts';

const REVIEW_PAUSE_MS = 500;
const TIME_RAN_OUT =
  'time ran out before all records were read, so matches may be missing; --since narrows the search';

type Wanted = SearchOptions & { readonly limit: number };

/** The pages of one search, which may take several calls with a cursor. */
export class SearchPages {
  readonly #context: SearchContext;
  /** The time that is left to wait for Kubernetes' reviews. */
  #patienceMs: number;
  /** Why matches may be missing. Each reason is noted once. */
  readonly #noted = new Set<string>();
  #last: SearchPage | undefined;

  constructor(context: SearchContext, patienceMs = 0) {
    this.#context = context;
    this.#patienceMs = patienceMs;
  }

  /** Asks again for a page that lacks undecided topics: the later pages would not make up for it. */
  async *read(wanted: Wanted): AsyncGenerator<SearchPage> {
    let { limit, cursor } = wanted;
    for (;;) {
      let isUndecided = false;
      let askedMs = performance.now();
      for await (const page of withProgress({ ...wanted, limit, cursor }, this.#context)) {
        isUndecided = gapIn(page.hints)?.code === 'access-unavailable' && this.#patienceMs > 0;
        if (isUndecided) break;
        this.#noteMissing(page);
        noteDeletion(this.#context, page.hints);
        this.#last = page;
        yield page;
        limit -= page.records.length;
        cursor = page.cursor ?? undefined;
        askedMs = performance.now();
      }
      if (!isUndecided) return;
      await sleep(REVIEW_PAUSE_MS);
      this.#patienceMs -= performance.now() - askedMs;
    }
  }

  /** Whether the pages so far have every match. */
  get isComplete(): boolean {
    return this.#last?.complete === true && this.#noted.size === 0;
  }

  /** For a search without a match. A script must not take one that gave up for one that found nothing. */
  requireEnd(): void {
    if (this.#last?.complete !== false) return;
    throw new CliError('not-in-time', 'no match was found, but not all records were searched', {
      hint: 'narrow the search with --since or --topic, or try again',
    });
  }

  #noteMissing({ hints, partial }: SearchPage): void {
    const causes = [gapIn(hints), hints?.find(({ code }) => code === 'index-behind')];
    const notes = causes.flatMap((cause) => (cause ? [`this search is incomplete: ${cause.detail}`] : []));
    if (partial && notes.length === 0) notes.push(TIME_RAN_OUT);
    for (const note of notes) {
      if (!this.#noted.has(note)) this.#context.terminal.note(`dlog: ${note}`);
      this.#noted.add(note);
    }
  }
}

/** Shows the progress meanwhile. Gives up if the search does not advance for --timeout, however long it takes in all. */
async function* withProgress(
  wanted: Wanted,
  { client, invocation, terminal, matches }: SearchContext,
): AsyncGenerator<SearchPage> {
  const stalled = new AbortController();
  const bar = new SearchBar(terminal.progress);
  let deadline: Deadline | undefined;
  const watch = (): void => {
    deadline?.clear();
    deadline = new Deadline(invocation.timeoutMs, () => stalled.abort());
  };
  const pause = (): void => {
    deadline?.clear();
    bar.erase();
  };
  const onProgress: SearchOptions['onProgress'] = (progress) => {
    watch();
    bar.draw(progress);
  };
  const signal = AbortSignal.any([terminal.signal, stalled.signal]);
  try {
    watch();
    for await (const page of client.search({ ...matches, ...wanted, signal, onProgress })) {
      // A slow reader of the output is no stall.
      pause();
      yield page;
      watch();
    }
  } finally {
    pause();
  }
}
