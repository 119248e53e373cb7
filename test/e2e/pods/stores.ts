// The bytes in every place where collected lines rest. On the lab, volumes and queues are folders of this machine.

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { zstdDecompressSync } from 'node:zlib';
import { GetObjectCommand } from '@aws-sdk/client-s3';
import { Lab } from '../../faults/lab.ts';
import { LOGGERS, type Stack } from '../../support/kube-stack.ts';
import { BUCKET, type S3Server } from '../../support/s3-server.ts';
import { HOST_PATH } from './install.ts';

const ZSTD_MAGIC = Buffer.from('28b52ffd', 'hex');
/** Longer than a line takes from its pod to the queue. */
const FROZEN_MS = 4000;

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

async function filesIn(folder: string): Promise<Buffer[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  return Promise.all(
    entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => readFile(join(parentPath, name))),
  );
}

/** A collector removes each request that is stored, so the loggers are frozen for a moment. */
async function waitingInQueues(stack: Stack): Promise<Buffer[]> {
  const lab = Lab.fromEnvironment() as Lab;
  const pids = (await stack.namespace.pods(LOGGERS)).map(({ status }) =>
    lab.pidOf(status.containerStatuses[0].containerID.replace(/^.*:\/\//, '')),
  );
  try {
    for (const pid of pids) process.kill(pid, 'SIGSTOP');
    await sleep(FROZEN_MS);
    return await filesIn(HOST_PATH);
  } finally {
    for (const pid of pids) process.kill(pid, 'SIGCONT');
  }
}

/** By the name of the place. Rejects if a file is deleted meanwhile. */
export async function storedBytes(stack: Stack, s3: S3Server, url: string): Promise<[string, Buffer][]> {
  const places: Record<string, Buffer[]> = { queues: await waitingInQueues(stack), bucket: [] };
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
