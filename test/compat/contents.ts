// What a logger serves of its data, and the archives that hold a data directory together with that.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { GetObjectCommand } from '@aws-sdk/client-s3';
import { BUCKET, type S3Server } from '../support/s3-server.ts';
import { withFieldsOf } from './kept.ts';

/**
 * The archives with the story of write-data.ts, as far as their format goes. Each name begins with that format. A number alone stands for
 * the first release with this format: 0.1a (1), 0.1b (2), 0.3.0 (3 to 6), 0.4.0 (7), 0.5.0 (8) and 0.6.0 (9).
 */
export const ARCHIVES = [
  ...'123456789',
  '1-by-0.11.0',
  '2-by-0.11.0',
  '4-by-0.11.0',
  '9-by-0.11.0',
  '9-by-0.12.0',
];
export const formatOf = (archive: string): number => Number.parseInt(archive, 10);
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
/** From 0.12.0 on, a later erasure has overwritten the lines of this namespace that have the word `secret`. */
export const SPILL = {
  namespace: 'spill',
  secret: 'hunter2',
  lines: ['login with hunter2', 'login done', 'retry with hunter2', 'retry done'],
};
/** From 0.12.0 on, this namespace has the states of two workloads that were down. The one named `recovered` is up again. */
export const OUTAGES = { namespace: 'stalled', down: 'ledger', recovered: 'mailer' };
/** Each archive has its own prefix, so that one server can hold all. */
export const bucketUrlOf = (archive: string): string =>
  `s3://${BUCKET}/${CLUSTER}${archive === String(BUCKET_FORMAT) ? '' : `-${archive}`}`;
const MiB = 1024 * 1024;
const MAX_ARCHIVE_BYTES = 64 * MiB;

/** The settings with which the directory of a format was last written, except for the URL of its bucket. */
export const settingsOf = (format: number): Record<string, string> => ({
  DLOG_CLUSTER: CLUSTER,
  ...(format >= 3 && { DLOG_KAFKA_TOPIC: RENAMED }),
  ...(format >= 5 && { DLOG_RETENTION_BYTES: String(8 * MiB) }),
  ...(format >= BUCKET_FORMAT && { DLOG_BUCKET_BACKUP_MS: '300' }),
  ...(format >= 7 && { DLOG_MERGE: 'true', DLOG_MERGE_AFTER_MS: '0' }),
});

/** Answers by path below /api/v1. Each is a list, because a read has one row for each record. */
export type Contents = Record<string, { readonly status: number; readonly rows: readonly unknown[] }>;

export async function contentsOf(api: string, paths: readonly string[], headers = {}): Promise<Contents> {
  const contents: Contents = {};
  for (const path of paths) {
    const answer = await fetch(`${api}/api/v1${path}`, { headers });
    const lines = (await answer.text()).split('\n').filter((line) => line !== '');
    // What a search reads depends on its index.
    const stored = (name: string, value) => {
      if (name === 'readBytes') return undefined;
      // A group also lists the partitions for which it has stored no offset.
      return Array.isArray(value) ? value.filter((item) => item?.committed !== false) : value;
    };
    const rowOf = (line: string) => JSON.parse(line, stored);
    contents[path] = { status: answer.status, rows: answer.ok ? lines.map(rowOf) : [] };
  }
  return contents;
}

/** Asserts that a logger serves these contents, to which it may add fields. */
export async function assertContents(api: string, written: Contents, headers = {}): Promise<void> {
  const served = await contentsOf(api, Object.keys(written), headers);
  // Row by row, since the difference of whole topics takes minutes to print.
  for (const [path, { status, rows }] of Object.entries(written)) {
    assert.deepEqual([path, served[path].status, served[path].rows.length], [path, status, rows.length]);
    for (const [at, row] of rows.entries())
      assert.deepEqual([path, withFieldsOf(row, served[path].rows[at])], [path, row]);
  }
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

/** The only pod of a StatefulSet in the namespace of OUTAGES. It has been ready, or has had no node, since `sinceMs`. */
export function outagePod(workload: string, sinceMs: number, isReady: boolean) {
  const since = new Date(sinceMs).toISOString();
  const ready = {
    phase: 'Running',
    conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: since }],
    containerStatuses: [{ name: 'app', ready: true, state: { running: { startedAt: since } } }],
  };
  return {
    metadata: {
      namespace: OUTAGES.namespace,
      name: `${workload}-0`,
      uid: workload,
      creationTimestamp: since,
      ownerReferences: [{ controller: true, kind: 'StatefulSet', name: workload }],
    },
    spec: { containers: [{ name: 'app' }], ...(isReady && { nodeName: 'node-1' }) },
    status: isReady ? ready : { phase: 'Pending' },
  };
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

/** The batch that a producer appends to the topic `orders` in each round, from format 2 on. */
export const ORDER_BATCH = {
  producer: 3,
  recordsOf: (round: number) => [
    { key: `order ${round}`, value: null },
    { value: 'paid', headers: [{ key: 'unit', value: 'EUR' }] },
  ],
};

const pathOf = (archive: string): URL => new URL(`./data/format-${archive}.tar.br`, import.meta.url);

export function pack(archive: string, directory: string, names: readonly string[]): void {
  const options = { maxBuffer: MAX_ARCHIVE_BYTES };
  const tar = execFileSync('tar', ['-cf', '-', '--numeric-owner', '-C', directory, ...names], options);
  // The highest quality takes minutes. The largest window finds the same records in log, bucket and contents.
  const params = {
    [constants.BROTLI_PARAM_QUALITY]: 9,
    [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS,
  };
  writeFileSync(pathOf(archive), brotliCompressSync(tar, { params }));
}

export function unpack(archive: string, directory: string): void {
  const input = brotliDecompressSync(readFileSync(pathOf(archive)));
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
