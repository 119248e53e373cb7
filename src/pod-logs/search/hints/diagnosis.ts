// The hints about one query, and what their corrected queries are made with.
import type { SearchHint } from '../../../common/contract/search.ts';
import { queryOf } from '../filter/query.ts';
import type { Syntax, Term } from '../query/syntax.ts';
import type { Probes } from './probes.ts';

export const TERMS_MAX = 8;
export const HINTS_MAX = 3;

export function isValid(query: string): boolean {
  try {
    queryOf(query);
    return true;
  } catch {
    return false;
  }
}

/** Replaces the first such value of a term. */
export function replaced(text: string, { position }: Term, value: string, better: string): string {
  const whole = new RegExp(String.raw`(?<![\w.])${RegExp.escape(value)}(?![\w.])`);
  return text.slice(0, position) + text.slice(position).replace(whole, () => better);
}

export class Diagnosis {
  readonly text: string;
  readonly syntax: Syntax;
  readonly probes: Probes;
  readonly hints: SearchHint[] = [];

  constructor(text: string, probes: Probes) {
    this.text = text;
    this.syntax = queryOf(text).syntax;
    this.probes = probes;
  }

  get isFull(): boolean {
    return this.hints.length >= HINTS_MAX;
  }

  /** Drops a query that is not valid or not different. */
  add({ query, ...hint }: { code: string; detail: string; query?: string | undefined }): void {
    const isUseful = query !== undefined && query !== this.text && isValid(query);
    this.hints.push(isUseful ? { ...hint, query } : hint);
  }
}
