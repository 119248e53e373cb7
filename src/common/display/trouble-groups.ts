// Labels the rows of trouble, and puts those with the same cause together, for the page and for dlog on a terminal. Programs get the
// rows in the loggers' order.

import type { TroubleRow } from '../contract/trouble.ts';

/** A database that refuses its clients. It logs these words itself, and each driver wraps them differently. */
const EXHAUSTED = /too many (?:connections|clients)|remaining connection slots|max number of clients/i;
const DATABASE = /sql|maria|postgres|mongo|redis|valkey|database|db\b|\bpg/i;
/** Callers in different languages have only the address in common. */
const UNREACHABLE = /refused|unreachable|no route to|timed? ?out/i;
const ADDRESS =
  /(?<=\b(?:tcp|to|at|econnrefused|etimedout) |\/\/)(?:[a-z][\w.-]*|\d+(?:\.\d+){3}):\d{2,5}\b/i;
/** Each pod has its own. */
const LOOPBACK = /^(?:localhost|127\.)/;
/** Times, ids and amounts. The group keeps addresses, codes of errors, and numbers that may be a status. */
const VARYING =
  /(\b\d+(?:\.\d+){3}\b|(?<![\w.:,])[45]\d\d\b|(?<=(?:[Ee]rror|[Cc]ode|status|errno)[ :=]{1,2}|\b[A-Z]{2,5}-)\d+\b)|\b(?:\d\w*|[\da-f]{8,}\b)/g;

export const urgencyLabelOf = ({ urgency, ended }: TroubleRow) =>
  ended !== undefined ? 'ended' : urgency === 'none' ? 'no alert' : urgency;

/** Its cause without what differs between workloads that fail alike. */
export const wordingOf = ({ cause = '' }: TroubleRow) => cause.replace(VARYING, (_, kept) => kept ?? '0');

/** Null if the row names no cause that others could share. */
function sharedCauseOf(row: TroubleRow) {
  const { cause, kind, namespace } = row;
  if (
    cause === undefined ||
    kind === 'silence' ||
    kind === 'limited' ||
    /^(?:It printed nothing|OOMKilled)/.test(cause)
  )
    return null;
  const exhausted = EXHAUSTED.exec(cause)?.[0];
  if (exhausted !== undefined) return exhausted.toLowerCase();
  const address = UNREACHABLE.test(cause) ? ADDRESS.exec(cause)?.[0] : undefined;
  if (address === undefined) return wordingOf(row);
  if (LOOPBACK.test(address)) return null;
  return address.includes('.') ? address : `${address} in ${namespace}`;
}

const isExhaustedDatabase = ({ cause = '', workload = '' }: TroubleRow) =>
  EXHAUSTED.test(cause) && DATABASE.test(workload);

/** Each group takes the place of its most urgent row. A row that raises no alert stays below all that do. */
export function groupsByCause(rows: readonly TroubleRow[]): TroubleRow[][] {
  const groups: Map<unknown, TroubleRow[]> = new Map();
  for (const row of rows) {
    const cause = sharedCauseOf(row);
    const section = [row.ended === undefined, row.urgency === 'none'];
    const key = cause === null ? row : JSON.stringify([row.cluster, section, cause]);
    groups.set(key, [...(groups.get(key) ?? []), row]);
  }
  return [...groups.values()].map((group) =>
    group.sort((one, other) => Number(isExhaustedDatabase(other)) - Number(isExhaustedDatabase(one))),
  );
}

/** A database leads its group even if its clients are more urgent, so this says when they are. */
export function othersLabelOf([first, ...others]: readonly TroubleRow[]) {
  const critical = others.filter(({ urgency }) => urgency === 'critical').length;
  const label = `and ${others.length} more with this cause`;
  return critical > 0 && first?.urgency !== 'critical' ? `${label} (${critical} critical)` : label;
}
