// The bytes in every place where collected lines rest. On the lab, volumes and queues are folders of this machine.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { GetObjectCommand } from '@aws-sdk/client-s3';
import type { Stack } from '../../support/kube-stack.ts';
import { BUCKET, type S3Server } from '../../support/s3-server.ts';
import { HOST_PATH } from './install.ts';

const ZSTD_MAGIC = Buffer.from('28b52ffd', 'hex');

/** A file, and the content of each zstd frame in it. */
function withFrames(file: Buffer): Buffer[] {
  const parts = [file];
  for (let at = file.indexOf(ZSTD_MAGIC); at >= 0; at = file.indexOf(ZSTD_MAGIC, at + 1)) {
    try {
      parts.push(zstdDecompressSync(file.subarray(at)));
    } catch {
      // These four bytes began no frame.
    }
  }
  return parts;
}

async function filesIn(folder: string, prefix = ''): Promise<Buffer[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  return Promise.all(
    entries
      .filter((entry) => entry.isFile() && entry.name.startsWith(prefix))
      .map(({ parentPath, name }) => readFile(join(parentPath, name))),
  );
}

/** By the name of the place. Rejects if a file is deleted meanwhile. */
export async function storedBytes(stack: Stack, s3: S3Server, url: string): Promise<[string, Buffer][]> {
  // Beside the queues, the receivers keep the first 1,000 bytes of each log file as they are, to recognize the file.
  const places: Record<string, Buffer[]> = { queues: await filesIn(HOST_PATH, 'exporter_'), bucket: [] };
  for (const { name } of await stack.loggers()) {
    const { volumeName } = (await stack.namespace.get('pvc', `data-${name}`)).spec;
    places[name] = await filesIn((await stack.namespace.get('pv', volumeName)).spec.hostPath.path);
  }
  for (const Key of await s3.keys(url)) {
    const { Body } = await s3.client.send(new GetObjectCommand({ Bucket: BUCKET, Key }));
    places.bucket.push(Buffer.from(await Body.transformToByteArray()));
  }
  return Object.entries(places).map(([place, files]) => [place, Buffer.concat(files.flatMap(withFrames))]);
}
