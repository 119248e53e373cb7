// Index blocks before parser revision 3, as each release has written them, with their records. The files data/index-by-*.json.br never change.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { indexed } from '../support/search-block.ts';

/** The content of each file or object in base64, by its path or key. */
type Files = Readonly<Record<string, string>>;

export interface RecordedBlock {
  readonly lines: readonly string[];
  readonly base64: string;
}

interface RecordedIndex {
  /** Single blocks, by the name of their set. */
  readonly blocks: Readonly<Record<string, readonly RecordedBlock[]>>;
  /** The volume and the bucket of a logger with the topic of rebuild/members.ts, by the name of their state. */
  readonly members: Readonly<Record<string, { readonly files: Files; readonly objects: Files }>>;
  /** The volumes of random topics, with the `batches` and `sizes` of search-model.ts. */
  readonly topics: readonly { readonly batches: object[]; readonly sizes: object; readonly files: Files }[];
}

export const RECORDED: Readonly<Record<string, RecordedIndex>> = Object.fromEntries(
  ['0.6.0', '0.7.0', '0.8.0', '0.9.0', '0.10.0'].map((writer) => {
    const packed = readFileSync(new URL(`data/index-by-${writer}.json.br`, import.meta.url));
    return [writer, JSON.parse(brotliDecompressSync(packed).toString())];
  }),
);

export const blocksBy = (writer: string, set: string): readonly RecordedBlock[] =>
  RECORDED[writer].blocks[set] ?? assert.fail(`No blocks of ${writer} are recorded as "${set}".`);

export const inputsOf = (lines: readonly string[]) => lines.map((text) => ({ value: Buffer.from(text) }));

export const opened = ({ lines, base64 }: RecordedBlock) =>
  indexed(inputsOf(lines), { stored: Buffer.from(base64, 'base64') });

export function writeFiles(files: Files, directory: string): void {
  for (const [path, base64] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), base64, 'base64');
  }
}
