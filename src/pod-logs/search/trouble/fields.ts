// What the name of a field means in a rule. A program must not pass for an Event or a request by what it quotes.
import { ownField } from '../fields/entry.ts';
import { labelField } from '../fields/source.ts';
import { parseQuery, type Syntax } from '../query/syntax.ts';

/** The stream is that of the source, since it marks Events. JSON within a message does not count: its status is often another server's. */
export const ruleFieldOf = (name: string): string => (name === 'stream' ? labelField(name) : ownField(name));

function withRuleFields(syntax: Syntax): Syntax {
  if ('operands' in syntax) return { ...syntax, operands: syntax.operands.map(withRuleFields) };
  if (syntax.kind === 'not') return { ...syntax, operand: withRuleFields(syntax.operand) };
  if (syntax.kind === 'check' || syntax.field === null) return syntax;
  return { ...syntax, field: ruleFieldOf(syntax.field) };
}

export const parseRuleQuery = (text: string): Syntax => withRuleFields(parseQuery(text));
