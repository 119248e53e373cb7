// Indexes the usual lines of JSON and logfmt as bytes, without parsing them. A program writes the same names in line after line. A *shape*
// is such a line with a *hole* for each value, except for the level:
//
//   {"level":"info","msg":"▯","status":▯}
//
// The parser reads one sample of each shape, so it alone knows what the fields mean. A line has the shape if its other bytes are the same,
// and each hole has a plain value. Any other line, such as one with an escape, goes to the parser.
import type { Level } from '../../../common/contract/search.ts';
import { BoundedCache, remembered } from '../../../common/lib/bounded-cache.ts';
import { areSame, type ByteView } from '../byte-view.ts';
import type { Entry } from '../fields/entry.ts';
import type { Origin } from '../fields/origin.ts';
import { compactEntryOf } from '../fields/parse.ts';
import { USUAL_READING } from '../fields/reading.ts';
import { kubernetesLevelOf, mayBeLevel, mayBeTime, rolesOf, WITHOUT_TIME } from '../fields/roles.ts';
import { copiesOf } from '../fields/source.ts';
import { timeOf } from '../fields/times.ts';
import { levelWithTrace } from '../fields/traces.ts';
import { hasLongWord } from '../words.ts';
import { type Hole, holeEnd } from './holes.ts';

export interface Shape {
  /** The entry of a line with a different number in each hole. */
  readonly sample: Entry;
  /** By hole, its field in the sample. */
  readonly fields: readonly number[];
  /** -1 if the lines have no message. */
  readonly messageHole: number;
  /** The lines state no level, so their values may give them one. A line has the shape only if that is the sample's. */
  readonly mayBeOfKubernetes: boolean;
}

/** Fixed text, and the hole after it. Null for the end of the line. */
interface Piece {
  readonly text: string;
  readonly hole: Hole | null;
}

/** The shapes of a service are a trie of their pieces. */
interface Node extends Piece {
  readonly view: DataView;
  readonly children: Node[];
  readonly shape: Shape | null;
}

const LINE_BYTES_MAX = 4096;
const FIELDS_MAX = 64;
const CHILDREN_MAX = 24;
/** To learn a shape costs several times as much as to parse its line, and some programs never repeat one. */
export const MISSES_PER_ATTEMPT = 32;
const CACHE_BYTES_MAX = 4 * 1024 * 1024;
/** A service with more begins again. */
const TRIE_BYTES_MAX = CACHE_BYTES_MAX / 8;
/** What each takes of V8's heap, roughly. */
const BYTES = { shape: 1000, field: 500, character: 3 } as const;
const FIRST_SAMPLE_VALUE = 7_300_100;

/** Printable ASCII without a backslash, or a space at the end. No prefix of formats.ts fits a line of pairs that begins with a letter. */
const PLAIN_LINE = /^[{a-z][ -[\]-~]*(?<! )$/i;
/** The group is a value, with its quotes. */
const VALUES = { json: /"[^"]*" *:|("[^"]*"|[\w.+-]+)/g, logfmt: /=("[^"]*"|\S*)/g } as const;

const roots = new BoundedCache<{ readonly children: Node[]; sizeBytes: number }>(CACHE_BYTES_MAX);
let misses = 0;

/** All that the parser takes from the origin of a pod's line. Null for other lines, whose fields it renames by more of their source. */
const keyOf = remembered(({ source: { names }, level }: Origin): string | null =>
  names.pod && names.service ? [level, names.stream === undefined, names.service].join(' ') : null,
);

/** For each hole of the line that `shapeOf` has last matched, where its value begins and ends. */
export const holeBounds = new Int32Array(2 * FIELDS_MAX);

/** The shape of the line [from, to), for a topic without a pattern. Null if it must be parsed. */
export function shapeOf(origin: Origin, page: ByteView, from: number, to: number): Shape | null {
  const key = keyOf(origin);
  const root = key === null || to - from > LINE_BYTES_MAX ? undefined : roots.get(key);
  const shape = root === undefined ? null : find(root.children, page, from, to);
  if (shape === null) return null;
  const { messageHole, sample } = shape;
  const hasMessage = messageHole >= 0;
  const message = hasMessage ? textIn(messageHole, page) : page.bytes.toString('latin1', from, to);
  // The parser looks for JSON and for a crash in a message. A line without one may be repeated by an attribute.
  const hasMore = hasMessage ? message[0] === '{' : origin.values.includes(message);
  if (hasMore || levelWithTrace(sample.level, message) !== sample.level) return null;
  return !shape.mayBeOfKubernetes || unstatedLevelOf(shape, page) === sample.level ? shape : null;
}

const textIn = (hole: number, { bytes }: ByteView): string =>
  bytes.toString('latin1', holeBounds[2 * hole], holeBounds[2 * hole + 1]);

/** The level that the parser takes from the values of the line. */
function unstatedLevelOf(
  { sample: { names, values }, fields, messageHole }: Shape,
  page: ByteView,
): Level | null {
  const time = textIn(fields.indexOf(names.indexOf('ts')), page);
  const level = kubernetesLevelOf((name) => {
    if (name === 'ts') return time;
    const field = names.lastIndexOf(name);
    const hole = fields.indexOf(field);
    return field < 0 ? undefined : hole < 0 || hole === messageHole ? values[field] : textIn(hole, page);
  });
  return level !== null && timeOf(time, WITHOUT_TIME) !== null ? level : null;
}

function find(root: readonly Node[], { view }: ByteView, from: number, to: number): Shape | null {
  let nodes = root;
  let at = from;
  let bounds = 0;
  for (let tried = 0; tried < nodes.length;) {
    const node = nodes[tried++] as Node;
    const start = at + node.text.length;
    if (start > to || !areSame(node.view, 0, view, at, start - at)) continue;
    if (node.hole === null && start === to) return node.shape;
    const end = node.hole === null ? start : holeEnd(node.hole, view, start, to);
    if (end === start) continue;
    holeBounds[bounds++] = start;
    holeBounds[bounds++] = end;
    at = end;
    nodes = node.children;
    tried = 0;
  }
  return null;
}

/** Call it with each line that had no shape. */
export function learnShape(origin: Origin, entry: Entry): void {
  const { syntax, text, names, level } = entry;
  if (syntax === null || text.length > LINE_BYTES_MAX || names.length > FIELDS_MAX) return;
  // Any value of a fatal line may call it critical.
  if (level === 'fatal') return;
  misses = (misses + 1) % MISSES_PER_ATTEMPT;
  const key = misses === 0 ? keyOf(origin) : null;
  if (key === null || !PLAIN_LINE.test(text)) return;
  const { pieces, fields } = cut(entry, syntax);
  const shape = sampled(origin, entry, pieces, fields);
  const known = roots.get(key);
  const root =
    known !== undefined && known.sizeBytes < TRIE_BYTES_MAX ? known : { children: [], sizeBytes: 0 };
  if (shape === null || !insert(root.children, pieces, shape)) return;
  const addedBytes = BYTES.shape + BYTES.field * names.length + BYTES.character * text.length;
  root.sizeBytes += addedBytes;
  roots.set(key, root, addedBytes);
}

/** Makes a hole of each value that is not empty and cannot be the level. */
function cut({ text, names }: Entry, syntax: 'json' | 'logfmt'): { pieces: Piece[]; fields: number[] } {
  const texts: string[] = [];
  const holes: Hole[] = [];
  const fields: number[] = [];
  let from = 0;
  const matches = [...text.matchAll(VALUES[syntax])].filter(([, value]) => value !== undefined);
  for (const [field, match] of matches.entries()) {
    const [whole, value = ''] = match;
    if (value === '' || value === '""' || mayBeLevel(names[field] ?? '')) continue;
    const quotes = value[0] === '"' ? 1 : 0;
    const end = match.index + whole.length;
    texts.push(text.slice(from, end - value.length + quotes));
    holes.push(quotes === 1 ? 'quoted' : syntax === 'json' ? 'scalar' : 'bare');
    fields.push(field);
    from = end - quotes;
  }
  texts.push(text.slice(from));
  return { pieces: copiesOf(texts).map((text, at) => ({ text, hole: holes[at] ?? null })), fields };
}

/** Null unless the parser finds exactly one layer in the sample, and each hole's number as the value of its field. */
function sampled(
  origin: Origin,
  entry: Entry,
  pieces: readonly Piece[],
  fields: readonly number[],
): Shape | null {
  const numbers = fields.map((_, hole) => String(FIRST_SAMPLE_VALUE + hole));
  const line = pieces.map(({ text }, hole) => text + (numbers[hole] ?? '')).join('');
  const sample = compactEntryOf(line, origin, 0, null, USUAL_READING);
  const messageHole = numbers.indexOf(sample.message);
  const isUnderstood =
    sample.syntax !== null &&
    fields.every((field, hole) => sample.values.indexOf(numbers[hole] as string) === field) &&
    (messageHole >= 0 || sample.message === line) &&
    !hasLongWord(line, sample.names);
  const mayBeOfKubernetes =
    entry.syntax === 'json' && sample.level === null && fields.includes(sample.names.indexOf('ts'));
  // Of several times, only the parser knows which is the line's.
  if (!isUnderstood || (mayBeOfKubernetes && sample.names.filter(mayBeTime).length > 1)) return null;
  if (mayBeOfKubernetes) sample.level = sample.statedLevel = rolesOf(entry, 0, WITHOUT_TIME).level;
  return { sample, fields, messageHole, mayBeOfKubernetes };
}

/** False if the trie has the shape already, or has no room for it. */
function insert(root: Node[], pieces: readonly Piece[], shape: Shape): boolean {
  let nodes = root;
  let isNew = false;
  for (const { text, hole } of pieces) {
    let node = nodes.find((one) => one.text === text && one.hole === hole);
    if (node === undefined) {
      if (nodes.length === CHILDREN_MAX) return false;
      const view = new DataView(new TextEncoder().encode(text).buffer);
      node = { text, hole, view, children: [], shape: hole === null ? shape : null };
      nodes.push(node);
      isNew = true;
    }
    nodes = node.children;
  }
  return isNew;
}
