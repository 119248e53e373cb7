// `node test/compat/collector-write-state.ts`: stores in data/ the log files and the state directory of a node whose collector, that of the
// last release, was stopped while the loggers were down. It takes two minutes. Add the release to the writers in collector-state.test.ts.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { brotliCompressSync } from 'node:zlib';
import { lastRelease } from '../support/releases.ts';
import { numbered, PodFiles } from '../support/switching.ts';
import {
  JOB_LINES,
  kubernetesWith,
  PRIVATE_POD,
  startCollector,
  storedStateOf,
  WEB_LINES,
} from './collector-node.ts';

let status = 200;
await using loggers = createServer((request, response) => {
  request
    .resume()
    .on('end', () => response.writeHead(status, { 'content-type': 'application/x-protobuf' }).end());
});
await once(loggers.listen(0, '127.0.0.1'), 'listening');
const api = `http://127.0.0.1:${(loggers.address() as AddressInfo).port}`;
const directory = mkdtempSync(join(tmpdir(), 'collector-state-'));
const files = new PodFiles(directory);
const last = await lastRelease();
using kubernetes = await kubernetesWith(directory, ['web', 'job', PRIVATE_POD]);
const collector = await startCollector(directory, api, last, kubernetes.environment);
files.write(`shop_${PRIVATE_POD}`, numbered(PRIVATE_POD, 0, 10));

let written = 0;
function writeWeb(count: number): void {
  files.write('shop_web', numbered('web', written, written + count));
  written += count;
}

// One batch for each line, so that the state has a snapshot of the positions and later batches.
while (written < WEB_LINES.delivered) {
  writeWeb(1);
  await collector.hasSent(written);
}
status = 503;
await collector.queues(() => writeWeb(WEB_LINES.queued / 3));
await collector.queues(() => files.write('shop_job', numbered('job', 0, 1)));
// The unread lines of a deleted file go into a deferred batch.
await collector.queues(() => {
  files.write('shop_job', numbered('job', 1, JOB_LINES));
  files.delete('shop_job');
});
files.compress(files.rotate('shop_web'));
await collector.queues(() => writeWeb(WEB_LINES.queued / 3));
files.rotate('shop_web');
await collector.queues(() => writeWeb(WEB_LINES.queued / 3));
await collector.stop('SIGTERM');
writeWeb(WEB_LINES.unread);

assert.ok(existsSync(join(directory, 'state/node-1/builtin/positions')));
const state = globSync(`${directory}/state/node-1/builtin/*`).map((path) => readFileSync(path));
for (const mark of ['#deferred', '"withheld":"opted-out"'])
  assert.ok(
    state.some((bytes) => bytes.includes(mark)),
    mark,
  );
const { version } = JSON.parse(readFileSync(join(last.directory, 'package.json'), 'utf8'));
const tar = execFileSync('tar', ['-cf', '-', '--owner=0', '--group=0', '-C', directory, 'pods', 'state']);
writeFileSync(storedStateOf(version), brotliCompressSync(tar), { flag: 'wx' });
rmSync(directory, { recursive: true });
