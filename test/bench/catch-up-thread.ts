// The readers of catch-up.ts. In the producer's thread they would delay the appends that are measured. Posts the seconds
// that they needed.
import { connect } from 'node:net';
import { parentPort, workerData } from 'node:worker_threads';

const SILENT_MS = 60_000;
const PAGE_ROWS = 100_000;

/** Uses plain sockets and discards the data, so that the reader is not slower than the leader. */
function request(
  api: string,
  path: string,
  fields: string,
  isLast: (tail: string) => boolean,
): Promise<void> {
  const { host, hostname, port } = new URL(api);
  const socket = connect(Number(port), hostname);
  socket.write(`GET ${path} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n${fields}\r\n`);
  socket.setTimeout(SILENT_MS, () => socket.destroy(new Error(`${path} stands still`)));
  return new Promise((resolve, reject) => {
    let tail = '';
    socket.on('data', (chunk) => {
      tail = (tail + chunk.subarray(-TAIL_BYTES).toString('latin1')).slice(-TAIL_BYTES);
      if (!isLast(tail)) return;
      socket.destroy();
      resolve();
    });
    socket.on('error', reject);
    socket.once('close', () => reject(new Error(`${path} ended early: …${tail.slice(-200)}`)));
  });
}

const TAIL_BYTES = 4096;

const followTo = (api: string, end: number): Promise<void> =>
  request(api, '/api/v1/log?offset=0', 'Accept: text/event-stream\r\n', (tail) =>
    Array.from(tail.matchAll(/"offset":(\d+),/g)).some(([, offset]) => Number(offset) >= end - 1),
  );

async function pagesTo(api: string, end: number): Promise<void> {
  for (let from = 0; from < end; from += PAGE_ROWS) {
    const last = Math.min(from + PAGE_ROWS, end) - 1;
    await request(api, `/api/v1/log?offset=${from}&limit=${last + 1 - from}`, '', (tail) =>
      tail.includes(`{"offset":${last},`),
    );
  }
}

const { api, end, readers } = workerData as { api: string; end: number; readers: number };
const startedMs = performance.now();
await Promise.all(
  Array.from({ length: readers }, (_, index) => (index % 2 === 1 ? followTo(api, end) : pagesTo(api, end))),
);
parentPort?.postMessage((performance.now() - startedMs) / 1000);
