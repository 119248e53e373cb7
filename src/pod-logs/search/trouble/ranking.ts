// The order of the rows: the most urgent first. When a database fails, so do all who call it, and their errors name it. Such a workload
// comes first among the rows of its own urgency, and no higher, so that `limit` never cuts a more urgent row in its favour.
import { TROUBLE_KINDS, URGENCIES } from '../../../common/contract/trouble.ts';
import { compareTexts } from '../aggregate/aggregator.ts';
import type { Identity } from './counter.ts';
import { type Finding, urgencyOf } from './rule.ts';
import { selectorOf } from './workloads.ts';

/**
 * A name where a host can stand: in a URL, in quotes, before a port or a domain, or after a word that announces it. Workloads have names
 * such as "server" and "api", which are also ordinary words and parts of paths.
 */
const HOSTS =
  /(?<=\/\/|[@"'=]|\b(?:to|from|at|on|host|lookup|reach|service|enotfound) )[a-z][a-z\d.-]*|(?<![\w./-])[a-z][a-z\d-]*(?:\.[a-z][a-z\d.-]*|(?=:\d|\/\d+\.))/g;

export const rankOf = ({ kind, ended }: Finding): number =>
  TROUBLE_KINDS.indexOf(kind) + (ended === undefined ? 0 : TROUBLE_KINDS.length);

export const urgencyRankOf = (finding: Finding): number =>
  finding.ended === undefined ? URGENCIES.indexOf(urgencyOf(finding)) : -1;

const keyOf = (...names: (string | null | undefined)[]): string => JSON.stringify(names);

/** The keys of the workloads that a host may mean, the likeliest first. Services and pods add parts to that name, as in db-rw and db-0. */
function keysOf(host: string, { cluster, namespace }: Identity): string[] {
  const [name = '', ...domain] = host.split('.', 3);
  const parts = name.split('-', 8);
  const names = parts.map((_, at) => parts.slice(0, parts.length - at).join('-'));
  return [...domain, namespace].flatMap((place) => names.map((one) => keyOf(cluster, place, one)));
}

export function ranked<Key extends Identity, Value extends Finding>(
  found: ReadonlyMap<Key, Value>,
): [Key, Value][] {
  const ongoing = [...found].filter(([, { ended, kind }]) => ended === undefined && kind !== 'limited');
  const byName = new Map(ongoing.map(([one]) => [keyOf(one.cluster, one.namespace, one.name), one]));
  const callers = new Map<Key, number>();
  for (const [caller, { cause = '', kind }] of ongoing) {
    const hosts = kind === 'silence' ? [] : (cause.toLowerCase().match(HOSTS) ?? []);
    const named = hosts.map((host) =>
      keysOf(host, caller)
        .map((key) => byName.get(key))
        .find(Boolean),
    );
    for (const one of new Set(named))
      if (one && one !== caller) callers.set(one, (callers.get(one) ?? 0) + 1);
  }
  return [...found].sort(
    ([one, ofOne], [other, ofOther]) =>
      urgencyRankOf(ofOther) - urgencyRankOf(ofOne) ||
      (callers.get(other) ?? 0) - (callers.get(one) ?? 0) ||
      rankOf(ofOne) - rankOf(ofOther) ||
      ofOther.severity - ofOne.severity ||
      compareTexts(selectorOf(one), selectorOf(other)),
  );
}
