// All worst cases, in the order in which they run. They share one cluster.
import { APPEND_CASES } from './appends.ts';
import { GROUP_CASES } from './groups.ts';
import { INGEST_CASES } from './ingest.ts';
import { LARGE_CASES } from './large.ts';
import { LOKI_CASES } from './loki.ts';
import { OTHER_CASES } from './others.ts';
import { READ_CASES } from './reads.ts';
import { SEARCH_CASES } from './search.ts';
import type { WorstCase } from './target.ts';

export const CASES: readonly WorstCase[] = [
  ...APPEND_CASES,
  ...INGEST_CASES,
  ...READ_CASES,
  ...SEARCH_CASES,
  ...LOKI_CASES,
  ...LARGE_CASES,
  ...OTHER_CASES,
  ...GROUP_CASES,
];
