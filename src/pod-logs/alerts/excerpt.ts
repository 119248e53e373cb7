// The text that an alert quotes from a record that its search matches.
import type { FoundRecord } from '../../client/index.ts';
import { TEXT_CHARS_MAX } from './alert.ts';

const FIRST_LINE_CHARS_MAX = 400;
/** Of a long line, so much is quoted before the match. */
const LEAD_CHARS = 150;
const NAME_CHARS_MAX = 100;
/** The sender adds its own terms on these fields, and the labels show their values. */
const LABELED = ['cluster', 'namespace', 'workload', 'pod', 'service'];

interface Highlight {
  /** Null for the message. */
  readonly name: string | null;
  readonly value: string;
  readonly start: number;
  readonly end: number;
}

/** A row has only the start of a long message, so the fields repeat it. */
function highlightsIn({ message, highlights, fields = [] }: FoundRecord): Highlight[] {
  const own = fields.filter(({ name, envelope }) => !envelope && !LABELED.includes(name));
  const whole = own.find(({ value, highlights }) => highlights && message && value.startsWith(message));
  return [
    { name: null, value: whole?.value ?? message, highlights: whole?.highlights ?? highlights },
    ...own.filter((field) => field !== whole),
  ].flatMap(({ name, value, highlights = [] }) =>
    highlights.map(([start = 0, end = 0]) => ({ name, value, start, end })),
  );
}

function lineOf({ name, value, start }: Highlight): string {
  const lineStart = value.lastIndexOf('\n', start) + 1;
  const from = Math.max(lineStart, start - LEAD_CHARS);
  const [line = ''] = value.slice(from, from + TEXT_CHARS_MAX).split('\n', 1);
  return `${name === null ? '' : `${name.slice(0, NAME_CHARS_MAX)}: `}${from > lineStart ? '…' : ''}${line.trim()}`;
}

function quoteOf(text: string, record: FoundRecord): string {
  if (text.length <= TEXT_CHARS_MAX) return text;
  const [first = ''] = text.trimStart().split('\n', 1);
  const head = first.slice(0, FIRST_LINE_CHARS_MAX);
  const isInHead = ({ name, value, start, end }: Highlight): boolean =>
    head.includes(value.slice(start, end)) && head.includes(name?.split('.').at(-1) ?? '');
  const hidden = highlightsIn(record).find((one) => !isInHead(one));
  return hidden === undefined ? text : `${head}${head === first ? '' : '…'}\n${lineOf(hidden)}`;
}

/**
 * The whole record if it fits. Otherwise its first line and the matching one, or its start if no text matches after the first line.
 * The record needs its fields and highlights. The copy does not keep a long line in memory.
 */
export function excerptOf(record: FoundRecord): string {
  const { line, value, message } = record;
  const text = line ?? (typeof value === 'string' ? value : message);
  return structuredClone(quoteOf(text, record).slice(0, TEXT_CHARS_MAX + 1));
}
