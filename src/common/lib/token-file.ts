// The syntax of a token file, for the loggers and their clients: one token per line, perhaps followed by more words. No error quotes the file's content.
import { readFileSync } from 'node:fs';

export const MAX_FILE_BYTES = 64 * 1024;
/** The syntax of RFC 6750, 2.1. The minimum length prevents guessing. */
const TOKEN = /^[A-Za-z0-9\-._~+/]+=*$/;
const MIN_TOKEN_CHARS = 16;
const MAX_TOKEN_CHARS = 1024;
/** A client may also send the token of a ServiceAccount. */
const MAX_SENT_CHARS = 8000;

/** `parse` reads the words after a token, or returns their problem. */
export function linesOf<Rest extends object>(
  file: string,
  content: Buffer,
  parse: (words: readonly string[]) => Rest | string,
  maxChars = MAX_TOKEN_CHARS,
): (Rest & { token: string })[] {
  if (content.length > MAX_FILE_BYTES) throw new Error(`${file} is larger than ${MAX_FILE_BYTES} bytes`);
  if (content.includes(0)) throw new Error(`${file} contains zero bytes, as UTF-16 does: save it as UTF-8`);
  const tokens: (Rest & { token: string })[] = [];
  for (const [index, line] of content.toString('utf8').split('\n').entries()) {
    const [token = '', ...words] = line.trim().split(/\s+/);
    if (token === '' || token.startsWith('#')) continue;
    if (!TOKEN.test(token) || token.length < MIN_TOKEN_CHARS || token.length > maxChars)
      throw new Error(
        `${file}, line ${index + 1}: a token must have ${MIN_TOKEN_CHARS} to ${maxChars} letters, digits and -._~+/`,
      );
    const rest = parse(words);
    if (typeof rest === 'string') throw new Error(`${file}, line ${index + 1}: ${rest}`);
    tokens.push({ token, ...rest });
  }
  // Probably the file is just being written: a role without tokens has no file.
  if (tokens.length === 0) throw new Error(`${file} contains no token`);
  return tokens;
}

/** Returns at least one token, or throws. The file may be one that the loggers read too, so the words after a token are ignored. */
export const sendableTokensIn = (file: string): string[] =>
  linesOf(file, readFileSync(file), () => ({}), MAX_SENT_CHARS).map(({ token }) => token);
