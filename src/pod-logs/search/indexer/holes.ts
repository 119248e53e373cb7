// What the holes of a shape (shapes.ts) take: only values that the parser would read as exactly these bytes.

/** A text between quotes, a value of logfmt without them, or JSON's number, `true`, `false` or `null`. */
export type Hole = 'quoted' | 'bare' | 'scalar';

const bytesOf = (pattern: RegExp): Uint8Array =>
  Uint8Array.from({ length: 256 }, (_, byte) => Number(pattern.test(String.fromCharCode(byte))));

/** Printable ASCII without quote and backslash. */
const IS_PLAIN = bytesOf(/[ !#-[\]-~]/);
const IS_DIGIT = bytesOf(/\d/);
const IS_IN_NUMBER = bytesOf(/[\d.eE+-]/);
const KEYWORDS = ['true', 'false', 'null'];
const SPACE = 0x20;
const MINUS = 0x2d;
const ONES = 0x01010101;
const QUOTES = 0x22222222;
const BACKSLASHES = 0x5c5c5c5c;

/** Where the plain bytes end that are at least `lowest`. */
function plainEnd(view: DataView, from: number, to: number, lowest: number): number {
  let at = from;
  // Four at a time: the high bit of a byte is set if it is no ASCII, or if one of the subtractions borrows.
  for (const lows = Math.imul(lowest, ONES); at + 4 <= to; at += 4) {
    const four = view.getInt32(at, true);
    const others = four | (four - lows) | ((four ^ QUOTES) - ONES) | ((four ^ BACKSLASHES) - ONES);
    if ((others & 0x80808080) !== 0) break;
  }
  while (at < to && view.getUint8(at) >= lowest && IS_PLAIN[view.getUint8(at)] === 1) at += 1;
  return at;
}

function scalarEnd(view: DataView, from: number, to: number): number {
  let at = from < to && view.getUint8(from) === MINUS ? from + 1 : from;
  if (at < to && IS_DIGIT[view.getUint8(at)] === 1) {
    while (at < to && IS_IN_NUMBER[view.getUint8(at)] === 1) at += 1;
    return at;
  }
  for (const word of KEYWORDS) {
    const end = Math.min(to, from + word.length);
    for (at = from; at < end && view.getUint8(at) === word.charCodeAt(at - from);) at += 1;
    if (at - from === word.length) return at;
  }
  return from;
}

/** Where the value ends that begins at `from`. That is `from` if none does. */
export const holeEnd = (hole: Hole, view: DataView, from: number, to: number): number =>
  hole === 'scalar'
    ? scalarEnd(view, from, to)
    : plainEnd(view, from, to, hole === 'bare' ? SPACE + 1 : SPACE);
