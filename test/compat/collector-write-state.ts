// Writes data/collector-by-0.11.0.tar.br: the log files and the state directory of a node whose collector was stopped while the loggers
// were down. It takes two minutes, and must run while 0.11.0 is the last release: `node test/compat/collector-write-state.ts`.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { brotliCompressSync } from 'node:zlib';
import { lastRelease } from '../support/releases.ts';
import { numbered, PodFiles } from '../support/switching.ts';
import { JOB_LINES, STORED_STATE, startCollector, WEB_LINES } from './collector-node.ts';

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
const collector = await startCollector(directory, api, await lastRelease());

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
await collector.queues(() => files.write('shop_job', numbered('job', 0, JOB_LINES)));
files.delete('shop_job');
files.compress(files.rotate('shop_web'));
await collector.queues(() => writeWeb(WEB_LINES.queued / 3));
files.rotate('shop_web');
await collector.queues(() => writeWeb(WEB_LINES.queued / 3));
await collector.stop('SIGTERM');
writeWeb(WEB_LINES.unread);

assert.ok(existsSync(join(directory, 'state/node-1/builtin/positions')));
const tar = execFileSync('tar', ['-cf', '-', '--owner=0', '--group=0', '-C', directory, 'pods', 'state']);
writeFileSync(STORED_STATE, brotliCompressSync(tar));
rmSync(directory, { recursive: true });
