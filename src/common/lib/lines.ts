// Splits a byte stream into lines, at LF only, or at another delimiter. Node's readline cannot do this: it also splits at CR, U+2028 and
// U+2029, which JSON may contain, replaces bytes that are not UTF-8, and does not limit the length of a line.

const LF = Buffer.from('\n');
const NOTHING = Buffer.alloc(0);

export interface Line {
  /** Without the delimiter. */
  readonly bytes: Buffer;
  /** False for a last line that has no delimiter. */
  readonly ended: boolean;
}

/** Throws `tooLong(number)`, with the number of the line from 1 on, as soon as a line is longer than `maxBytes`. */
export async function* linesIn(
  input: AsyncIterable<Buffer | string>,
  maxBytes: number,
  tooLong: (number: number) => Error,
  delimiter = LF,
): AsyncGenerator<Line> {
  // Node finds a number faster than a buffer.
  const wanted = delimiter.length === 1 ? (delimiter[0] as number) : delimiter;
  let number = 1;
  let held: Buffer[] = [];
  let heldBytes = 0;
  /** The last bytes of the previous chunk, in which a delimiter may begin. */
  let carried: Buffer = NOTHING;
  for await (const given of input) {
    const bytes = typeof given === 'string' ? Buffer.from(given) : given;
    const chunk = carried.length === 0 ? bytes : Buffer.concat([carried, bytes]);
    for (let from = 0, at = 0; at !== -1; from = at + delimiter.length) {
      at = chunk.indexOf(wanted, from);
      const end = at === -1 ? Math.max(from, chunk.length - delimiter.length + 1) : at;
      const part = chunk.subarray(from, end);
      heldBytes += part.length;
      if (heldBytes > maxBytes) throw tooLong(number);
      held.push(part);
      if (at === -1) {
        carried = chunk.subarray(end);
        continue;
      }
      yield { bytes: held.length === 1 ? part : Buffer.concat(held, heldBytes), ended: true };
      held = [];
      heldBytes = 0;
      number += 1;
    }
  }
  heldBytes += carried.length;
  if (heldBytes > maxBytes) throw tooLong(number);
  if (heldBytes > 0) yield { bytes: Buffer.concat([...held, carried], heldBytes), ended: false };
}
