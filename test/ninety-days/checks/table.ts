// The Parquet table has each line once, with its source, long after the line has left the log. A finished day has one file.
import assert from 'node:assert/strict';
import { zstdDecompressSync } from 'node:zlib';
import { GetObjectCommand } from '@aws-sdk/client-s3';
import { parquetReadObjects } from 'hyparquet';
import { BUCKET } from '../../support/s3-server.ts';
import { idOf, OPERATOR } from '../model.ts';
import { PRODUCTION } from '../story.ts';
import { type Check, collect, type World } from '../world.ts';

export function tableCheck(world: World): Check {
  const { model, installation } = world;
  /** Files never change, so each is read once. */
  const textsByKey = new Map<string, string[]>();

  async function read(Key: string): Promise<string[]> {
    const { Body } = await installation.bucket.server.client.send(
      new GetObjectCommand({ Bucket: BUCKET, Key }),
    );
    const rows = await parquetReadObjects({
      file: Uint8Array.from(await Body.transformToByteArray()).buffer,
      columns: ['value', 'namespace', 'pod', 'labels'],
      compressors: { ZSTD: (page) => zstdDecompressSync(page) },
    });
    for (const { value, namespace, pod, labels } of rows) {
      const { topic, source } = model.lines.get(idOf(value)) ?? assert.fail(`nobody wrote a row of ${Key}`);
      assert.ok(Key.includes(`/topic=${topic}/`), `${Key} has a line of ${topic}`);
      if (source === null) continue;
      assert.deepEqual([namespace, pod], [source.namespace.name, source.pod]);
      assert.ok(JSON.stringify(labels).includes(source.app), `a row of ${Key} lacks its pod's labels`);
    }
    return rows.map(({ value }) => value);
  }

  return async (day) => {
    if (installation.bucket === null) return;
    await installation.export();
    const { server, table } = installation.bucket;
    const keys = (await server.keys(table)).filter((key) => /\/topic=pods.*\.parquet$/.test(key));
    for (const key of keys) if (!textsByKey.has(key)) textsByKey.set(key, await read(key));
    model.compare(
      'the table',
      keys.flatMap((key) => textsByKey.get(key)),
      model.linesFor(OPERATOR),
      () => true,
    );
    const dates = keys
      .flatMap((key) => new RegExp(`/topic=pods.${PRODUCTION}/date=([^/]+)/`).exec(key)?.[1] ?? [])
      .sort();
    const finished = dates.filter((date) => date !== dates.at(-1));
    assert.deepEqual(finished, [...new Set(finished)]);
    // The next export gives this day a second file, and merges the two.
    await collect(world, day, [{ namespace: PRODUCTION, lines: 1, lineBytes: 40 }]);
    await installation.settle();
  };
}
