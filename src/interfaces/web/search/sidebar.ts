// Loads the sidebar: the sources, and the fields of the matches. The names of fields come from a sample. The counts of an opened field
// cover all matches.
import { signal } from '@preact/signals';
import type { SearchFields, SearchValues } from '../../../common/contract/search.ts';
import { SEARCH_PARAMETERS } from '../../../common/contract/search-terms.ts';
import { isTime } from '../../../common/display/line.ts';
import { messageOf } from '../api.ts';
import { withoutFilters } from '../text/filters.ts';
import { hasSeveralClusters } from './current.ts';
import { type Loading, type Scope, summaryOf, TIMEOUT_MAX_MS, wholeSummaryOf } from './requests.ts';
import type { Fields, Summaries } from './state.ts';

export const SAMPLE = { limit: 200, values: 5, sample: 5000 };
export const SOURCE_VALUES_MAX = SEARCH_PARAMETERS.values.max;
const KNOWN_FIELDS_MAX = 1000;
/** From the widest to the narrowest. */
const PICKED = ['cluster', 'namespace', 'workload', 'pod'];

/** The fields that the user has opened or closed. */
export const toggledFields = signal<ReadonlyMap<string, boolean>>(new Map());

export const hasPods = (fields: Fields): boolean => fields.some(({ name }) => name === 'pod');

/** With pods, their lists take the place of the services. */
export const isFieldOpen = (name: string, fields: Fields): boolean =>
  toggledFields.value.get(name) ?? (['service', 'status'].includes(name) && !hasPods(fields));

/** Each list ignores the picks at and below its own level, so that its other values stay in sight. */
export const widened = (query: string, name: string): string =>
  withoutFilters(query, PICKED.slice(PICKED.indexOf(name)));

export async function loadSidebar(summaries: Summaries, scope: Scope, loading: Loading): Promise<void> {
  const onPart: Loading['onPart'] = (part) => {
    // The fields of another search must not stay through a long count.
    if (!loading.isRenewed) summaries.sample.value = null;
    return loading.onPart(part);
  };
  // The index has these counts, so they arrive long before the sample.
  await loadSources(summaries, scope, { ...loading, onPart });
  const show = (answer: SearchFields): Fields => {
    const { knownFields } = summaries;
    for (const { name, type } of answer.fields)
      if (knownFields.size < KNOWN_FIELDS_MAX) knownFields.set(name, type);
    // The chart has the time, and `message` stands for `msg`.
    const fields = answer.fields.filter(
      ({ name, values }) => name !== 'msg' && !isTime(name, values[0]?.value ?? ''),
    );
    summaries.fields.value = fields;
    summaries.sample.value = { ...answer, fields };
    return fields;
  };
  const fields = show(await wholeSummaryOf('fields', scope, SAMPLE, loading, show));
  // While live, the last counts of an opened field stay until they are renewed.
  summaries.values.value = new Map(
    [...summaries.values.peek()].filter(([name]) => isFieldOpen(name, fields)),
  );
  for (const { name } of fields) if (isFieldOpen(name, fields)) await countValues(summaries, name);
}

/** Does not reject. */
export async function countValues(
  { scope, sample, values, ending }: Summaries,
  field: string,
): Promise<void> {
  if (scope === null || sample.peek()?.complete) return;
  const answer = await summaryOf('values', scope, { field, limit: SAMPLE.values }, ending.signal).catch(
    messageOf,
  );
  values.value = new Map(values.peek()).set(field, ending.signal.aborted ? 'Not counted' : answer);
}

/** One request at a time: a browser has six connections to a logger, and the status needs one. */
async function loadSources({ sources }: Summaries, scope: Scope, loading: Loading): Promise<void> {
  const found = new Map<string, SearchValues>();
  for (const field of PICKED) {
    if (field === 'cluster' && !hasSeveralClusters.peek()) continue;
    const q = widened(scope.q, field);
    // Lines without a namespace have no workload.
    if (field === 'workload' && q === scope.q && found.get('namespace')?.values.length === 0) continue;
    // A pick makes a search shorter, so the values beside it must not take a scan of everything.
    const limitMs = q === scope.q ? undefined : TIMEOUT_MAX_MS;
    const showPart = (part: SearchValues): void => {
      // The lists that wait for their turn stay, so that a pick can narrow a long search.
      const waiting = Array.from(sources.peek(), ([name, answer]) => [name, uncounted(answer)] as const);
      sources.value = new Map([...waiting, ...found.set(field, part)]);
    };
    const more = { field, limit: SOURCE_VALUES_MAX };
    found.set(
      field,
      await wholeSummaryOf('values', { ...scope, q }, more, { ...loading, limitMs }, showPart),
    );
  }
  sources.value = found;
}

const uncounted = (answer: SearchValues): SearchValues => ({
  ...answer,
  values: answer.values.map(({ value }) => ({ value, count: 0 })),
  complete: false,
});
