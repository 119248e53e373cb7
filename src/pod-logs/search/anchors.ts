// Lets the table of words find an id within a longer word, such as a digest. The anchor of an id is the lowest hash of eight characters in
// it, which does not depend on what stands around the id. Overlapping ids mostly share it, so a digest has three or four anchors.
import { ASCII_LETTERS, FNV_BASIS, hashStep, ID_CHARS } from './words.ts';

/** Stands for a line with a long word whose anchors the table lacks. */
export const UNANCHORED_HASH = hashStep(FNV_BASIS, 2);

/** Each character shifts the hash by four bits, so it forgets all but the last eight. */
const HASHED_CHARS = 8;
const HASHES_OF_ID = ID_CHARS - HASHED_CHARS + 1;

/** The hashes of the characters that end at the latest positions, in a ring. */
const hashes = new Int32Array(ID_CHARS);
const hashAt = (position: number): number => hashes[position % ID_CHARS] as number;

/** Of the id that ends at this position, where its lowest hash is. */
function lowestBefore(end: number): number {
  let lowest = end;
  for (let at = end - 1; at > end - HASHES_OF_ID; at -= 1) if (hashAt(at) < hashAt(lowest)) lowest = at;
  return lowest;
}

/** The anchors of all runs of ID_CHARS letters and digits in a text, in any case. */
export function anchorsIn(bytes: Uint8Array): number[] {
  const anchors: number[] = [];
  let lowest = -1;
  for (let at = 0, run = 0, hash = 0, { length } = bytes; at < length; at += 1) {
    const letter = ASCII_LETTERS[bytes[at] as number] as number;
    run = letter === 0 ? 0 : run + 1;
    hash = (hash << 4) ^ letter;
    hashes[at % ID_CHARS] = Math.imul(hash, 0x9e3779b1);
    if (run < ID_CHARS) continue;
    if (lowest < 0 || lowest <= at - HASHES_OF_ID) lowest = lowestBefore(at);
    else if (hashAt(at) < hashAt(lowest)) lowest = at;
    else continue;
    anchors.push(hashAt(lowest));
  }
  return anchors;
}
