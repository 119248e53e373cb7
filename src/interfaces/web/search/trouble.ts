// Loads the trouble list and the chart's marks. The loggers decide the rows, so dlog and MCP show the same.
import { batch, effect, untracked } from '@preact/signals';
import { SOURCE_NAMES, TROUBLE_UNKNOWN } from '../../../common/contract/search-terms.ts';
import type { TroubleRow } from '../../../common/contract/trouble.ts';
import { inOrder } from '../../../common/display/line.ts';
import { urgencyLabelOf } from '../../../common/display/trouble-groups.ts';
import { screen } from '../address.ts';
import { messageOf, sleep } from '../api.ts';
import { count } from '../format.ts';
import { shortHash } from '../hash.ts';
import { isCaveat } from './coverage.ts';
import { summaryOf } from './requests.ts';
import type { SearchState } from './state.ts';

const RENEWAL_MS = 30_000;
/** A renewal takes the response that another page has got meanwhile. */
const MAX_AGE = { first: '2s', renewed: '29s' };
const SOURCE_WORD = new RegExp(
  `^(?:|AND|OR|NOT|-?(?:${SOURCE_NAMES.filter((name) => name !== 'stream').join('|')}):.+)$`,
);

export const selectsOnlySources = (q: string): boolean =>
  q.split(/[\s()]+/).every((word) => SOURCE_WORD.test(word));

export const nameOf = ({
  cluster,
  namespace,
  workload,
}: Pick<TroubleRow, 'cluster' | 'namespace' | 'workload'>): string =>
  inOrder([cluster, namespace, workload].filter(Boolean).join('/'));

/** For hiding a row. It includes the kind, so a workload with known errors shows again when it crashes, and a proxy's upstreams. */
export const problemKeyOf = ({ cluster, namespace, workload, kind, query }: TroubleRow): string =>
  shortHash(JSON.stringify([cluster, namespace, workload, kind, ...(query.match(/\bupstream:=\S+/g) ?? [])]));

/** Rows of equal urgency keep their former order, and new ones follow them. The loggers' order changes with each count. */
export function inFormerOrder(rows: readonly TroubleRow[], former: readonly TroubleRow[]): TroubleRow[] {
  const places = new Map(former.map((row, at) => [nameOf(row), at]));
  const placeOf = (row: TroubleRow): number => places.get(nameOf(row)) ?? former.length;
  return [...Map.groupBy(rows, urgencyLabelOf).values()].flatMap((equal) =>
    equal.sort((one, other) => placeOf(one) - placeOf(other)),
  );
}

/** The list has a time limit, so Stop and a failed count leave it alone. Beside a query for lines, only the Trouble view needs it. */
export function watchTrouble(search: SearchState): void {
  search.checking.abort();
  search.checking = new AbortController();
  search.trouble.value = null;
  const isOfSources = selectsOnlySources(search.view.q);
  const dispose = effect(() => {
    if (!isOfSources && screen.value !== 'trouble') return undefined;
    const ending = new AbortController();
    void untracked(() => keepChecking(search, isOfSources, ending.signal));
    return () => ending.abort();
  });
  search.checking.signal.addEventListener('abort', dispose);
}

async function keepChecking(
  { view, trouble, marks }: SearchState,
  isOfSources: boolean,
  signal: AbortSignal,
): Promise<void> {
  // The rules need a period, and count a day in any case.
  const scope = {
    ...view,
    q: isOfSources ? view.q : '',
    ...(view.since === 'all' && !view.until && { since: '24h' }),
  };
  for (let maxAge = MAX_AGE.first; !signal.aborted; maxAge = MAX_AGE.renewed) {
    const former = trouble.peek()?.rows ?? [];
    try {
      const answer = await summaryOf('trouble', scope, { timeout: '20s', maxAge }, signal);
      const { title, trouble: rows, troubleCount } = answer;
      batch(() => {
        trouble.value = {
          title: troubleCount > rows.length ? `${title}: the worst ${count(rows.length)}` : title,
          note: answer.checked,
          isComplete: answer.complete && !answer.unwatched?.some(({ blind }) => blind),
          isIdle: answer.matches === 0,
          rows: inFormerOrder(rows, former),
          hints: answer.hints?.filter(isCaveat) ?? [],
        };
        if (isOfSources) marks.value = { view, events: answer.events };
      });
    } catch (error) {
      if (signal.aborted) return;
      trouble.value = {
        title: TROUBLE_UNKNOWN,
        note: messageOf(error),
        isComplete: false,
        rows: former,
        hints: [],
      };
    }
    if (!view.live) return;
    await sleep(RENEWAL_MS);
    // Nobody reads the list of a hidden page, and the user who returns to it needs a new one soon.
    while (document.hidden && !signal.aborted) await sleep(1000);
  }
}
