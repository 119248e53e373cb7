// Reads an exported table in a local folder.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { parquetReadObjects } from 'hyparquet';

/** The content of each file of a table, by its path. */
export async function filesOf(table: string): Promise<Map<string, Buffer>> {
  const paths = (await readdir(table, { recursive: true })).filter((path) => path.endsWith('.parquet'));
  return new Map(
    await Promise.all(paths.map(async (path) => [path, await readFile(join(table, path))] as const)),
  );
}

/** By topic, the rows of a table in the order of their offsets. */
export async function rowsOf(files: ReadonlyMap<string, Buffer>) {
  const how = { utf8: false, compressors: { ZSTD: (page) => zstdDecompressSync(page) } };
  const rows = [];
  for (const [path, bytes] of files)
    for (const row of await parquetReadObjects({ file: Uint8Array.from(bytes).buffer, ...how }))
      rows.push({ ...row, topic: /^topic=([^/]+)/.exec(path)[1], offset: Number(row.offset) });
  return Map.groupBy(
    rows.sort((one, other) => one.offset - other.offset),
    ({ topic }) => topic,
  );
}

/** Null stands for a tombstone. */
export async function valuesIn(table: string, topic: string): Promise<(string | null)[]> {
  const rows = (await rowsOf(await filesOf(table))).get(topic) ?? [];
  return rows.map(({ value }) => value && Buffer.from(value).toString());
}
