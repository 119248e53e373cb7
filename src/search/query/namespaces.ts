// The namespaces whose lines a query can match. Kubernetes is asked only about those.
import { pastedOf } from './pasted.ts';
import { parseQuery, type Syntax } from './syntax.ts';

/** A term with other characters, as in `namespace:shop.eu`, rules out nothing here. */
const WORDS = /^[a-z\d]+(-[a-z\d]+)*$/i;

function mayMatch(syntax: Syntax, namespace: string): boolean {
  if ('operands' in syntax)
    return syntax.operands[syntax.kind === 'and' ? 'every' : 'some']((one) => mayMatch(one, namespace));
  if (syntax.kind !== 'text' || syntax.field !== 'namespace' || !WORDS.test(syntax.text)) return true;
  const text = syntax.text.toLowerCase();
  return syntax.isWhole ? namespace === text : `-${namespace}-`.includes(`-${text}-`);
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
