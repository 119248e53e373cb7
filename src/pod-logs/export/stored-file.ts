// Reads a file of the table back, one row group at a time, for an erasure.
import { zstdDecompressSync } from 'node:zlib';
import { type FileMetaData, parquetMetadata, parquetReadObjects } from 'hyparquet';
import type { Level } from '../../common/contract/search.ts';
import { messageOf } from '../../common/errors.ts';
import { damaged } from '../../storage/bucket/index.ts';
import { ParquetFile } from './columns.ts';
import { keyOf, type TableFile } from './files.ts';
import type { Place } from './folder.ts';

/** A store limits the size of one answer. */
const READ_BYTES = 32 * 1024 * 1024;

const bufferOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** Cells must come back as they were written: a Date would lose microseconds. */
const EXACT = {
  utf8: false,
  compressors: { ZSTD: (page: Uint8Array) => zstdDecompressSync(page) },
  parsers: { timestampFromMicroseconds: (micros: bigint) => micros },
};

/** The reader makes a map an object, which would lose the order of its keys and the key `__proto__`. As a plain group it stays a list. */
function withoutMaps(metadata: FileMetaData): FileMetaData {
  const schema = metadata.schema.map((element) => {
    const { converted_type: type, ...group } = element;
    return type === 'MAP' ? group : element;
  });
  return { ...metadata, schema };
}

/** The columns from which row-entries.ts makes an entry. */
export interface StoredRow {
  readonly offset: number;
  readonly micros: bigint;
  readonly level: Level | null;
  readonly stream: string | null;
  readonly labels: string | null;
  readonly fields: readonly { readonly key: string; readonly value: string }[];
  readonly key: Buffer | null;
  readonly value: Buffer | null;
}

export class StoredFile {
  readonly #place: Place;
  readonly #file: TableFile;
  readonly #bytes: ArrayBuffer;

  /** Null if another run has removed the file. */
  static async open(place: Place, file: TableFile): Promise<StoredFile | null> {
    const pieces: Buffer[] = [];
    do {
      const piece = await place.get(keyOf(file), { at: pieces.length * READ_BYTES, size: READ_BYTES });
      if (piece === null) return null;
      pieces.push(piece);
    } while (pieces.at(-1)?.length === READ_BYTES);
    return new StoredFile(place, file, new Uint8Array(Buffer.concat(pieces)).buffer);
  }

  private constructor(place: Place, file: TableFile, bytes: ArrayBuffer) {
    this.#place = place;
    this.#file = file;
    this.#bytes = bytes;
  }

  async *keys(): AsyncGenerator<{ offset: number; key: Buffer | null; isTombstone: boolean }[]> {
    for await (const rows of this.#groups({ columns: ['offset', 'key', 'value'] }))
      yield rows.map(({ offset, key, value }) => ({
        offset: Number(offset),
        key: key ? bufferOf(key) : null,
        isTombstone: !value,
      }));
  }

  async offsets(): Promise<number[]> {
    const offsets: number[] = [];
    for await (const rows of this.#groups({ columns: ['offset'] }))
      for (const { offset } of rows) offsets.push(Number(offset));
    return offsets;
  }

  async *rows(): AsyncGenerator<StoredRow[]> {
    const columns = ['offset', 'time', 'level', 'stream', 'labels', 'fields', 'key', 'value'];
    for await (const rows of this.#groups({ columns }, 'may have matching lines'))
      yield rows.map((row) => ({
        offset: Number(row.offset),
        micros: row.time,
        level: row.level ?? null,
        stream: row.stream ?? null,
        labels: row.labels ?? null,
        fields: row.fields?.key_value ?? [],
        key: row.key ? bufferOf(row.key) : null,
        value: row.value ? bufferOf(row.value) : null,
      }));
  }

  /** A file with some of the rows. */
  async filtered(keeps: (offset: number) => boolean): Promise<{ bytes: Buffer; count: number }> {
    const copy = new ParquetFile(this.#file.release, 0);
    let count = 0;
    for await (const rows of this.#groups()) {
      const kept = rows.filter(({ offset }) => keeps(Number(offset)));
      copy.addGroup(kept.map((row) => ({ ...row, fields: row.fields?.key_value ?? [] })));
      count += kept.length;
    }
    return { bytes: copy.finish(), count };
  }

  /** Rejects with `bucket-damaged` if the file is no Parquet. */
  async *#groups(selection: { columns?: string[] } = {}, concern = 'has erased records') {
    const file = this.#bytes;
    try {
      const metadata = withoutMaps(parquetMetadata(file));
      let rowStart = 0;
      for (const group of metadata.row_groups) {
        const rowEnd = rowStart + Number(group.num_rows);
        yield await parquetReadObjects({ file, metadata, rowStart, rowEnd, ...selection, ...EXACT });
        rowStart = rowEnd;
      }
    } catch (error) {
      throw damaged(this.#place, keyOf(this.#file), `${concern}, but cannot be read: ${messageOf(error)}`);
    }
  }
}
