// Parses a template of `line_format` or `label_format`: Go's text/template, without named templates.
import type { Template } from '../../protocol/logql.ts';
import { contentOf, refusal, unsupported } from '../tokens.ts';
import { UNITS } from '../units.ts';
import { FUNCTIONS } from './functions.ts';
import { integerIn, type Value } from './values.ts';

/** Blocks and parentheses count together, and so do the commands of a pipeline. A query's length bounds the rest. */
export const TEMPLATE_MAX = { depth: 100, arguments: 64 } as const;

export type Operand =
  | { readonly kind: 'constant'; readonly value: Value }
  | { readonly kind: 'dot' }
  /** Slot 0 is `$`, the labels. */
  | { readonly kind: 'variable'; readonly slot: number }
  | { readonly kind: 'member'; readonly of: Operand; readonly names: readonly string[] }
  | { readonly kind: 'call'; readonly name: string; readonly operands: readonly Operand[] };

export interface Pipeline {
  readonly value: Operand;
  /** The variables that get the value. In `range`, a first of two gets the key. */
  readonly slots: readonly number[];
}

export interface Branch extends Pipeline {
  readonly keyword: 'if' | 'with' | 'range';
  readonly body: readonly Node[];
}

export type Node =
  | { readonly kind: 'text'; readonly text: string }
  | ({ readonly kind: 'action' } & Pipeline)
  /** The first branch whose value is not empty runs. */
  | { readonly kind: 'block'; readonly branches: readonly Branch[]; readonly otherwise: readonly Node[] }
  | { readonly kind: 'break' | 'continue' };

export interface Parsed {
  readonly nodes: readonly Node[];
  /** The labels that it names, once for each mention. */
  readonly labels: readonly string[];
  readonly calls: readonly Extract<Operand, { kind: 'call' }>[];
}

const NAME = String.raw`[\p{L}_][\p{L}\d_]*`;
const MEMBERS = String.raw`(?:\.${NAME})*`;
const TOKEN = new RegExp(
  [
    String.raw`"(?:[^"\\\n]|\\.)*"|\x60[^\x60]*\x60`,
    String.raw`[+-]?\.?\d(?:[eE][+-]|[\w.])*`,
    String.raw`(?:\$[\p{L}\d_]*|\)|\.${NAME}|${NAME})${MEMBERS}`,
    ':=|[.=|(,]',
  ].join('|'),
  'uy',
);
const BLANKS = /[ \t\r\n]*/y;
const OPEN = /\{\{(-[ \t\r\n])?/y;
const CLOSE = /[ \t\r\n]*[ \t\r\n]-\}\}[ \t\r\n]*|[ \t\r\n]*\}\}/y;
const COMMENT = /\/\*.*?\*\//sy;
const CONSTANTS: Readonly<Record<string, Value>> = { true: true, false: false, nil: null };
const LAZY = ['and', 'or'];

class Parser {
  readonly #source: string;
  readonly #position: number;
  #at = 0;
  /** The rest of the current action, last first. */
  #tokens: string[] = [];
  #depth = 0;
  #loops = 0;
  /** By slot, the variables in scope. */
  readonly #variables = ['$'];
  readonly found = { labels: [] as string[], calls: [] as Parsed['calls'][number][] };

  constructor({ source, position }: Template) {
    this.#source = source;
    this.#position = position;
  }

  #refuse(problem: string): never {
    throw refusal(this.#position, `the template ${problem}`);
  }

  #match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#at;
    const match = pattern.exec(this.#source);
    if (match !== null) this.#at = pattern.lastIndex;
    return match;
  }

  /** Returns the text before the next action, and reads that action's tokens. */
  #advance(): string {
    const open = this.#source.indexOf('{{', this.#at);
    const text = this.#source.slice(this.#at, open < 0 ? undefined : open);
    this.#at += text.length;
    if (open < 0) return text;
    const trims = this.#match(OPEN)?.[1] !== undefined;
    const isComment = this.#match(COMMENT) !== null;
    while (this.#match(CLOSE) === null) {
      this.#match(BLANKS);
      if (this.#at === this.#source.length) this.#refuse('has {{ without }}');
      const token = isComment ? undefined : this.#match(TOKEN)?.[0];
      this.#tokens.push(token ?? this.#refuse(`has an unexpected ${JSON.stringify(this.#source[this.#at])}`));
    }
    if (this.#tokens.reverse().length === 0 && !isComment) this.#refuse('has an empty action');
    return trims ? text.trimEnd() : text;
  }

  #peek(ahead = 0): string {
    return this.#tokens.at(-1 - ahead) ?? '';
  }

  #take<Text extends string>(...texts: readonly Text[]): Text | null {
    return texts.includes(this.#peek() as Text) ? (this.#tokens.pop() as Text) : null;
  }

  #endAction(): void {
    if (this.#peek() !== '') this.#refuse(`has an unexpected ${this.#peek().slice(0, 64)}`);
  }

  #deepen(): void {
    this.#depth += 1;
    if (this.#depth > TEMPLATE_MAX.depth) this.#refuse(`nests more than ${TEMPLATE_MAX.depth} deep`);
  }

  all(): Node[] {
    const nodes = this.#list();
    this.#endAction();
    return nodes;
  }

  /** Up to `else`, `end`, or the end of the template. */
  #list(): Node[] {
    const nodes: Node[] = [];
    while (this.#at < this.#source.length) {
      const text = this.#advance();
      if (text !== '') nodes.push({ kind: 'text', text });
      if (['else', 'end'].includes(this.#peek())) break;
      if (this.#peek() !== '') nodes.push(this.#node());
      this.#endAction();
    }
    return nodes;
  }

  #node(): Node {
    const keyword = this.#take('if', 'with', 'range');
    if (keyword !== null) return this.#block(keyword);
    const kind = this.#take('break', 'continue');
    if (kind === null) return { kind: 'action', ...this.#pipeline(1) };
    return this.#loops > 0 ? { kind } : this.#refuse(`has ${kind} outside of range`);
  }

  #block(keyword: Branch['keyword']): Node {
    this.#deepen();
    const [scope, loops] = [this.#variables.length, Number(keyword === 'range')];
    const branches: Branch[] = [];
    let otherwise: Node[] = [];
    for (;;) {
      const pipeline = this.#pipeline(1 + loops);
      this.#endAction();
      const declared = this.#variables.length;
      this.#loops += loops;
      branches.push({ keyword, ...pipeline, body: this.#list() });
      this.#loops -= loops;
      this.#variables.length = declared;
      if (!this.#take('else')) break;
      if (loops === 0 && this.#take(keyword)) continue;
      this.#endAction();
      otherwise = this.#list();
      break;
    }
    if (!this.#take('end')) this.#refuse(`has ${keyword} without end`);
    this.#variables.length = scope;
    this.#depth -= 1;
    return { kind: 'block', branches, otherwise };
  }

  #pipeline(variablesMax: number): Pipeline {
    const count = [':=', '='].includes(this.#peek(1)) ? 1 : this.#peek(1) === ',' ? 2 : 0;
    const names = this.#tokens.splice(this.#tokens.length - 2 * count).reverse();
    const sign = names.at(-1) ?? '=';
    const variables = names.filter((_, at) => at % 2 === 0);
    if (count > variablesMax || !sign.endsWith('=') || !variables.every((name) => /^\$[^.]*$/.test(name)))
      this.#refuse('has an invalid declaration: write $name := value');
    const value = this.#commands();
    return {
      value,
      slots: variables.map((name) => (sign === '=' ? this.#slotOf(name) : this.#variables.push(name) - 1)),
    };
  }

  #slotOf(name: string): number {
    const slot = this.#variables.lastIndexOf(name);
    return slot < 0 ? this.#refuse(`has no variable ${name.slice(0, 64)}`) : slot;
  }

  /** The value of each command is the last argument of the next. */
  #commands(): Operand {
    const depth = this.#depth;
    let value: Operand | undefined;
    do {
      this.#deepen();
      value = this.#command(value);
    } while (this.#take('|'));
    this.#depth = depth;
    return value;
  }

  #command(piped?: Operand): Operand {
    const name = this.#peek();
    if (!/^[\p{L}_][^.]*$/u.test(name) || Object.hasOwn(CONSTANTS, name))
      return piped === undefined ? this.#operand() : this.#refuse('needs a function after |');
    this.#tokens.pop();
    const operands: Operand[] = [];
    while (!/^(?:$|[|)])/.test(this.#peek())) operands.push(this.#operand());
    return this.#call(name, piped === undefined ? operands : [...operands, piped]);
  }

  #call(name: string, operands: readonly Operand[]): Operand {
    const signature = LAZY.includes(name)
      ? 'v*'
      : Object.hasOwn(FUNCTIONS, name) && FUNCTIONS[name]?.signature;
    if (typeof signature !== 'string')
      throw unsupported(this.#position, `the template function ${name.slice(0, 64)}`);
    const least = signature.replace('*', '').length;
    const most = signature.endsWith('*') ? TEMPLATE_MAX.arguments : least;
    if (operands.length < least || operands.length > most)
      this.#refuse(`must give ${name} ${least === most ? least : `${least} to ${most}`} arguments`);
    const call = { kind: 'call', name, operands } as const;
    this.found.calls.push(call);
    return call;
  }

  #operand(): Operand {
    const token = this.#tokens.pop() ?? '';
    if (/^["`]/.test(token)) return { kind: 'constant', value: contentOf(token, this.#position) };
    if (/^[+-]?\.?\d/.test(token)) {
      const value = integerIn(token) ?? (/[.e]/i.test(token) ? UNITS.number(token) : null);
      return {
        kind: 'constant',
        value: value ?? this.#refuse(`has the invalid number ${token.slice(0, 64)}`),
      };
    }
    if (token === '.') return { kind: 'dot' };
    if (Object.hasOwn(CONSTANTS, token)) return { kind: 'constant', value: CONSTANTS[token] as Value };
    if (!/^[\p{L}_$.(]/u.test(token)) this.#refuse(`lacks a value before ${token || '}}'}`);
    const inner = token === '(' ? this.#commands() : null;
    if (inner !== null && this.#peek()[0] !== ')') this.#refuse('has ( without )');
    const [head = '', ...names] = (inner === null ? token : (this.#tokens.pop() as string)).split('.');
    if (head === '' || head === '$') this.found.labels.push(...names.slice(0, 1));
    const of = inner ?? this.#named(head);
    return names.length === 0 ? of : { kind: 'member', of, names };
  }

  #named(name: string): Operand {
    if (name === '') return { kind: 'dot' };
    return name[0] === '$' ? { kind: 'variable', slot: this.#slotOf(name) } : this.#call(name, []);
  }
}

/** Throws LoggerError: invalid-query. */
export function parseTemplate(template: Template): Parsed {
  const parser = new Parser(template);
  return { nodes: parser.all(), ...parser.found };
}
