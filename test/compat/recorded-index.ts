// Index blocks as each release has written them (write-index.ts), with their records. The files data/index-by-*.json.br never change.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { FAILURES_WITH_VALUES, MEASUREMENT_LINES } from '../support/level-lines.ts';
import { indexed } from '../support/search-block.ts';
import { TRACED_LINES } from '../support/traced-lines.ts';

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

/** The releases with an earlier parser revision than today's. */
export const OUTDATED_WRITERS = ['0.6.0', '0.7.0', '0.8.0', '0.9.0', '0.10.0', '0.11.0', '0.12.0'];
/** The releases with today's revision. A new revision moves them to the list above. */
export const CURRENT_WRITERS: readonly string[] = [];

export const RECORDED: Readonly<Record<string, RecordedIndex>> = Object.fromEntries(
  [...OUTDATED_WRITERS, ...CURRENT_WRITERS].map((writer) => {
    const packed = readFileSync(new URL(`data/index-by-${writer}.json.br`, import.meta.url));
    return [writer, JSON.parse(brotliDecompressSync(packed).toString())];
  }),
);

/** The parser revisions 3 and 4 differ in some of these, or store them differently. */
export const REREAD_LINES = [
  ...Object.keys(TRACED_LINES),
  ...FAILURES_WITH_VALUES.slice(0, 10),
  ...MEASUREMENT_LINES.slice(0, 3),
  'QuorumError: 1 of 3 (DEBUG)',
  'saved order 17 (qty=1, item=Shirt - Blue)',
  '[item=Shirt - Blue] saved, too',
  'stored Order(node=x, city=oslo) service=cart, id=1, id=2',
  'sent body.city=oslo, n=1',
  JSON.stringify({ log: 'moved node=x, service=cart, n=1', kubernetes: { pod_name: 'web-1' } }),
  JSON.stringify({ log: 'moved node=x, service=cart, n=1', stream: 'stdout' }),
];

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
