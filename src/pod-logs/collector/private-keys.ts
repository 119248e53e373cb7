// Masks a private key that a container prints in the usual PEM lines. The mask of records cannot do that, because each line may become a
// record of its own. Only Base64 is masked, so a BEGIN line without an END hides no ordinary line.

const BEGIN = /-----BEGIN [A-Z\d ]{0,20}PRIVATE KEY[A-Z ]{0,20}-----/;
const FENCE = /-----(?:BEGIN|END) /;
/** A full line has 64 to 76 characters. A logger may put any text around it. */
const FULL_LINE = /[A-Za-z\d+/]{60,}=*/g;
/** It is masked as a whole, because the mask of records would not recognize the rest of a token. The letter of an escape such as \n is no part of it. */
const LONG_WORD = /(?:(?<![\w+/.\\-])|(?<=\\[nrt]))[\w+/.-]{60,}=*/g;
const BASE64 = /^[A-Za-z\d+/]+={0,2}$/;
const WORD_OR_NUMBER = /^(?:[A-Z]?[a-z]+|[A-Z]+|\d+)$/;
const DIGEST_OR_PATH = /^(?:[^A-Z]+|[\dA-F]+)$/;
/** A shorter line counts only as the key's last, which directly follows another and has groups of four characters. */
const FRAGMENT_MIN_CHARS = 16;
/** In a row: the headers of an encrypted key, or the lines of other threads. */
const OTHER_LINES_MAX = 5;
/** An RSA key of 16,384 bits has 200. */
const LINES_MAX = 1000;

/** How much text surrounds the key in a line. Null if that has none of the key. */
type Margins = readonly [before: number, after: number] | null;

function withoutKey(line: string, previous: Margins): [string, Margins] {
  const fence = line.search(FENCE);
  const body = fence < 0 ? line : line.slice(0, fence);
  const [text, margins] = maskBody(body, previous);
  return [text + line.slice(body.length), margins];
}

function maskBody(line: string, previous: Margins): [string, Margins] {
  let margins: Margins = null;
  const text = line.replace(LONG_WORD, (word: string, wordAt: number) => {
    const full = [...word.matchAll(FULL_LINE)].find(([found]) => !DIGEST_OR_PATH.test(found));
    if (full === undefined) return word;
    const at = wordAt + full.index;
    margins = [at, line.length - at - full[0].length];
    return '***';
  });
  if (text !== line) return [text, margins];
  // The last line is shorter, and so is one that was cut.
  const [before, after] = previous ?? [0, 0];
  const found = line.slice(before, Math.max(0, line.length - after)).trim();
  if (!BASE64.test(found) || WORD_OR_NUMBER.test(found)) return [line, null];
  const isRandom = found.length >= FRAGMENT_MIN_CHARS && /[\d+]/.test(found) && !DIGEST_OR_PATH.test(found);
  if (!isRandom && (previous === null || found.length % 4 > 0)) return [line, null];
  const at = line.indexOf(found, before);
  return [`${line.slice(0, at)}***${line.slice(at + found.length)}`, isRandom ? [before, after] : null];
}

/** The state of one output stream. */
export class PrivateKeys {
  readonly #maskRecord: (text: string) => string;
  #linesLeft: number;
  #otherLines = 0;
  /** Of the previous line. */
  #margins: Margins;

  /** `isOpen` continues a key after a restart. */
  constructor(isOpen: boolean, maskRecord: (text: string) => string) {
    this.#maskRecord = maskRecord;
    this.#linesLeft = isOpen ? LINES_MAX : 0;
    this.#margins = isOpen ? [0, 0] : null;
  }

  /** Whether the next line may be part of a key. */
  get isOpen(): boolean {
    return this.#linesLeft > 0;
  }

  mask(line: string): string {
    const text = this.isOpen ? this.#maskInKey(line) : line;
    if (line.includes('PRIVATE KEY') && BEGIN.test(line.slice(line.lastIndexOf('-----END ') + 1))) {
      this.#linesLeft = LINES_MAX;
      this.#otherLines = 0;
      this.#margins = null;
    }
    return text;
  }

  #maskInKey(line: string): string {
    const previous = this.#margins;
    const [text, margins] = withoutKey(line, previous);
    this.#margins = margins;
    this.#otherLines = text === line ? this.#otherLines + 1 : 0;
    this.#linesLeft = FENCE.test(line) || this.#otherLines > OTHER_LINES_MAX ? 0 : this.#linesLeft - 1;
    if (text === line) return line;
    // The masked word may include the name by which the mask of records finds a secret. The order of the two masks then matters.
    const [inReverse] = withoutKey(this.#maskRecord(line), previous);
    return this.#maskRecord(text) === inReverse ? text : '***';
  }
}
