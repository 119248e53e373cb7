// The namespaces whose lines the selectors of LogQL can match. Kubernetes is asked only about those.
import type { LogQuery, Matcher, Metric } from '../protocol/logql.ts';
import { parseLogql } from './parse.ts';

/** Grafana writes the values of a variable as `(a|b)`. Other expressions rule out nothing here. */
function allows({ name, operator, value }: Matcher, namespace: string): boolean {
  if (name !== 'namespace') return true;
  const choices = operator === '=~' ? /^\(?([a-z\d|-]+)\)?$/.exec(value)?.[1]?.split('|') : undefined;
  return operator === '=' ? value === namespace : (choices?.includes(namespace) ?? true);
}

export function mayMatch(query: LogQuery | Metric, namespace: string): boolean {
  if (query.kind === 'log') return query.matchers.every((matcher) => allows(matcher, namespace));
  if (query.kind === 'binary') return mayMatch(query.left, namespace) || mayMatch(query.right, namespace);
  return 'value' in query ? false : mayMatch(query.kind === 'range' ? query.log : query.operand, namespace);
}

/** Undefined without a query, and for a wrong one. */
export function namespacesInLogql(texts: readonly string[]): ((namespace: string) => boolean) | undefined {
  try {
    const queries = texts.map((text) => parseLogql(text));
    return texts.length === 0 ? undefined : (namespace) => queries.some((one) => mayMatch(one, namespace));
  } catch {
    return undefined;
  }
}
