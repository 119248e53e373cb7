// The namespaces whose lines a query can match. Kubernetes is asked only about those.
import { fold } from '../words.ts';
import { pastedOf } from './pasted.ts';
import { parseQuery, type Syntax } from './syntax.ts';

function mayMatch(syntax: Syntax, namespace: string): boolean {
  if ('operands' in syntax)
    return syntax.operands[syntax.kind === 'and' ? 'every' : 'some']((one) => mayMatch(one, namespace));
  return syntax.kind !== 'text' || syntax.field !== 'namespace' || fold(syntax.text) === fold(namespace);
}

/** Undefined for a wrong query, which may still be searched as text. */
export function namespacesIn(query: string): ((namespace: string) => boolean) | undefined {
  try {
    const own = parseQuery(query);
    const readings = [own, pastedOf(query, own) ?? own];
    return (namespace) => readings.some((one) => mayMatch(one, namespace));
  } catch {
    return undefined;
  }
}
