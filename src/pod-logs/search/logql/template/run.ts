// Runs a parsed template on a row. Each operation is paid for with the meter, so loops and growing texts end with an error.
import type { Expression } from '../../../../common/regexp/expression.ts';
import { type Context, FUNCTIONS, type TemplateFunction } from './functions.ts';
import { tooCostly } from './meter.ts';
import type { Branch, Node, Operand } from './parse.ts';
import { Time } from './time.ts';
import { entriesOf, fail, isMap, isTrue, memberOf, textOf, typeOf, type Value } from './values.ts';

/** By the operand that has the source. */
export type Expressions = ReadonlyMap<Operand, Expression>;
type Jump = 'break' | 'continue' | null;

function argumentOf(value: Value, kind: string | undefined, name: string): Value {
  if (kind === 'i' && typeof value === 'bigint') return Number(value);
  const fits = kind === 's' ? typeof value === 'string' : kind === 't' ? value instanceof Time : kind !== 'i';
  return fits ? value : fail(`${name} does not accept the type ${typeOf(value)} for this argument`);
}

class Run {
  readonly #context: Context;
  readonly #expressions: Expressions;
  readonly #charsMax: number;
  readonly #variables: Value[];
  text = '';

  constructor(context: Context, expressions: Expressions, charsMax: number) {
    this.#context = context;
    this.#expressions = expressions;
    this.#charsMax = charsMax;
    this.#variables = [context.row.labels];
  }

  list(nodes: readonly Node[], dot: Value): Jump {
    for (const node of nodes) {
      const jump = this.#node(node, dot);
      if (jump !== null) return jump;
    }
    return null;
  }

  #write(text: string): void {
    this.text += text;
    if (this.text.length > this.#charsMax)
      throw tooCostly(`gives more than ${this.#charsMax} characters for one line`);
  }

  #node(node: Node, dot: Value): Jump {
    const { meter } = this.#context;
    meter.spend(0);
    if (node.kind === 'text') this.#write(node.text);
    else if (node.kind === 'action') {
      const value = this.#value(node.value, dot);
      for (const slot of node.slots) this.#variables[slot] = value;
      if (node.slots.length === 0) this.#write(value === null ? '<no value>' : textOf(value, meter));
    } else if (node.kind === 'block') {
      for (const branch of node.branches) {
        const value = this.#value(branch.value, dot);
        for (const slot of branch.slots) this.#variables[slot] = value;
        if (branch.keyword === 'range')
          return this.#range(branch, value) ? null : this.list(node.otherwise, dot);
        if (isTrue(value, meter)) return this.list(branch.body, branch.keyword === 'with' ? value : dot);
      }
      return this.list(node.otherwise, dot);
    } else return node.kind;
    return null;
  }

  *#items(value: Value): Generator<readonly [key: Value, item: Value]> {
    if (typeof value === 'bigint') for (let item = 0n; item < value; item += 1n) yield [item, item];
    else if (Array.isArray(value) || isMap(value)) yield* entriesOf(value, this.#context.meter);
    else if (value !== null) fail(`range cannot iterate over the type ${typeOf(value)}`);
  }

  /** False if there is no item. */
  #range({ slots, body }: Branch, value: Value): boolean {
    let hasItems = false;
    for (const [key, item] of this.#items(value)) {
      hasItems = true;
      this.#context.meter.spend(0);
      for (const [at, slot] of slots.entries()) this.#variables[slot] = at === slots.length - 1 ? item : key;
      if (this.list(body, item) === 'break') break;
    }
    return hasItems;
  }

  #value(operand: Operand, dot: Value): Value {
    const value = this.#unpaid(operand, dot);
    this.#context.meter.spend(typeof value === 'string' ? value.length : 0);
    return value;
  }

  #unpaid(operand: Operand, dot: Value): Value {
    switch (operand.kind) {
      case 'constant':
        return operand.value;
      case 'dot':
        return dot;
      case 'variable':
        return this.#variables[operand.slot] as Value;
      case 'member':
        return operand.names.reduce(memberOf, this.#value(operand.of, dot));
      case 'call':
        return this.#call(operand.name, operand.operands, dot);
    }
  }

  #call(name: string, operands: readonly Operand[], dot: Value): Value {
    if (name === 'and' || name === 'or') {
      let value: Value = null;
      for (const operand of operands) {
        value = this.#value(operand, dot);
        if (isTrue(value, this.#context.meter) === (name === 'or')) break;
      }
      return value;
    }
    const { signature, call } = FUNCTIONS[name] as TemplateFunction;
    const values = operands.map(
      (operand, at) =>
        this.#expressions.get(operand) ?? argumentOf(this.#value(operand, dot), signature[at], name),
    );
    return call(this.#context, ...(values as never[]));
  }
}

/** Throws Failure, or LoggerError: query-too-costly, invalid-query. */
export function runTemplate(
  nodes: readonly Node[],
  expressions: Expressions,
  context: Context,
  charsMax: number,
): string {
  const run = new Run(context, expressions, charsMax);
  run.list(nodes, context.row.labels);
  return run.text;
}
