// What a logger serves of its data, and the archives that hold a data directory together with that.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { GetObjectCommand } from '@aws-sdk/client-s3';
import type { ReleaseName } from '../support/releases.ts';
import { BUCKET, type S3Server } from '../support/s3-server.ts';

/** The release that wrote each format first. */
export const FORMATS: Readonly<Record<number, ReleaseName>> = {
  1: 'f669eaa',
  2: 'f2165e4',
  3: '052873f1',
  4: '052873f1',
  5: '052873f1',
  6: '052873f1',
  7: 'd274a71d',
  8: '1925b556',
  9: '5fe409c4',
};
/** The default topic is named after it. */
export const CLUSTER = 'kept';
/** Its name from format 3 on. */
export const RENAMED = 'main';
/** The first format with a bucket. Its archive has the objects in `bucket/`, under their keys. */
export const BUCKET_FORMAT = 6;
/** The first format with namespaces' topics. Its archive has a Parquet table of their earlier lines in `table/`. */
export const PODS_FORMAT = 8;
/** The first format with more than 510 partitions. Its archive also has an erasure, an index in the bucket, and a merged table. */
export const NAMESPACES_FORMAT = 9;
/** In that archive, the first line of this namespace was erased. */
export const LEAK = {
  namespace: 'leaky',
  erased: 'the password is swordfish',
  kept: 'the password was changed',
};
/** Each format has its own prefix, so that one server can hold all. */
export const bucketUrlOf = (format: number): string =>
  `s3://${BUCKET}/${CLUSTER}${format > BUCKET_FORMAT ? `-${format}` : ''}`;
const MiB = 1024 * 1024;
const MAX_ARCHIVE_BYTES = 64 * MiB;

/** The settings with which the directory of a format was last written. */
export const settingsOf = (format: number): Record<string, string> => ({
  DLOG_CLUSTER: CLUSTER,
  ...(format >= 3 && { DLOG_KAFKA_TOPIC: RENAMED }),
  ...(format >= 5 && { DLOG_RETENTION_BYTES: String(8 * MiB) }),
  ...(format >= BUCKET_FORMAT && { DLOG_BUCKET_URL: bucketUrlOf(format), DLOG_BUCKET_BACKUP_MS: '300' }),
  ...(format >= 7 && { DLOG_MERGE: 'true', DLOG_MERGE_AFTER_MS: '0' }),
});

/** Answers by path below /api/v1. Each is a list, because a read has one row for each record. */
export type Contents = Record<string, { readonly status: number; readonly rows: readonly unknown[] }>;

export async function contentsOf(api: string, paths: readonly string[]): Promise<Contents> {
  const contents: Contents = {};
  for (const path of paths) {
    const answer = await fetch(`${api}/api/v1${path}`);
    const lines = (await answer.text()).split('\n').filter((line) => line !== '');
    // What a search reads depends on its index.
    const rowOf = (line: string) =>
      JSON.parse(line, (name, value) => (name === 'readBytes' ? undefined : value));
    contents[path] = { status: answer.status, rows: answer.ok ? lines.map(rowOf) : [] };
  }
  return contents;
}

/** Appends as a producer, in its epoch 1. Resolves with the offset. */
export async function appendAs(
  url: string,
  producer: number,
  sequence: number,
  records: readonly unknown[],
): Promise<number> {
  const answer = await fetch(url, {
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      'producer-id': String(producer),
      'producer-epoch': '1',
      'producer-seq': String(sequence),
    },
    body: JSON.stringify(records),
  });
  const text = await answer.text();
  assert.equal(answer.status, 200, text);
  return JSON.parse(text).offset;
}

/** Sends a request of the collector, which names a topic for each namespace. */
export async function collect(api: string, body: string): Promise<void> {
  const headers = { 'content-type': 'application/json', 'dlog-topic': 'pods.{namespace}' };
  const answer = await fetch(`${api}/v1/logs`, { method: 'POST', headers, body });
  assert.equal(answer.status, 200, await answer.text());
}

/** The arguments of dlog that bring a table up to date. */
export const exportOf = (url: string, table: string): string[] => [
  ...['bucket', 'export', url, '--format', 'parquet'],
  ...['--topic', 'pods*', '--to', table, '--json'],
];

/** The first batch of every data directory. Only snapshots know its producer when the directory is opened. */
export const FIRST_BATCH = {
  producer: 1,
  records: ['first', { key: 'k', value: 'ünï' }, { base64: '/wA=' }, ''],
};

const archiveOf = (format: number | string): URL =>
  new URL(`./data/format-${format}.tar.br`, import.meta.url);

export function pack(format: number | string, directory: string, names: readonly string[]): void {
  const options = { maxBuffer: MAX_ARCHIVE_BYTES };
  const tar = execFileSync('tar', ['-cf', '-', '--numeric-owner', '-C', directory, ...names], options);
  // The highest quality takes minutes. The largest window finds the same records in log, bucket and contents.
  const params = {
    [constants.BROTLI_PARAM_QUALITY]: 9,
    [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS,
  };
  writeFileSync(archiveOf(format), brotliCompressSync(tar, { params }));
}

export function unpack(format: number | string, directory: string): void {
  const input = brotliDecompressSync(readFileSync(archiveOf(format)));
  execFileSync('tar', ['-xf', '-', '--no-same-owner', '-C', directory], { input });
}

/** Copies the objects under a URL into an archive's directory. */
export async function download(s3: S3Server, url: string, directory: string): Promise<void> {
  for (const Key of await s3.keys(url)) {
    const { Body } = await s3.client.send(new GetObjectCommand({ Bucket: BUCKET, Key }));
    const file = join(directory, 'bucket', Key);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, await Body!.transformToByteArray());
  }
}

/** Stores the archive's objects under a URL. */
export async function upload(
  s3: S3Server,
  directory: string,
  writtenUrl: string,
  url: string,
): Promise<string> {
  const objects = join(directory, 'bucket', new URL(writtenUrl).pathname);
  for (const entry of await readdir(objects, { recursive: true, withFileTypes: true })) {
    const file = join(entry.parentPath, entry.name);
    if (entry.isFile()) await s3.write(`${basename(url)}/${relative(objects, file)}`, await readFile(file));
  }
  return url;
}
