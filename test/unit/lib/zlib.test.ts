// Without the guard, the first test aborts Node.js 26.0 within a few dozen terminations.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import * as nodeZlib from 'node:zlib';
import { build, transform } from 'esbuild';
import * as zlib from '../../../src/lib/zlib.ts';

const { createZlibGuard, terminate } = zlib;

const sourceOf = (path) => new URL(`../../../src/${path}`, import.meta.url);
const moduleOf = (code) => new URL(`data:text/javascript,${encodeURIComponent(code)}`);
// Each thread would otherwise spend most of its time stripping the types.
const { code: zlibCode } = await transform(readFileSync(sourceOf('lib/zlib.ts')), { loader: 'ts' });

function startThread(body, options = {}) {
  const guard = createZlibGuard();
  const program = `
    import { parentPort, workerData } from 'node:worker_threads';
    import * as zlib from ${JSON.stringify(moduleOf(zlibCode))};
    zlib.useZlibGuard(workerData);
    ${body}
  `;
  return { guard, worker: new Worker(moduleOf(program), { workerData: guard, execArgv: [], ...options }) };
}

test('a thread that only decompresses can be terminated at any time', async () => {
  for (let round = 0; round < 50; round += 1) {
    const { worker, guard } = startThread(`
      const frame = zlib.zstdCompressSync(Buffer.from('text'));
      parentPort.postMessage('busy');
      for (;;) zlib.zstdDecompressSync(frame);
    `);
    await once(worker, 'message');
    await sleep(round % 4);
    const exited = once(worker, 'exit');
    await terminate(worker, guard);
    assert.deepEqual(await exited, [1]);
  }
});

/** Node reads this option within the call. */
const withinCall = (work) => `zlib.zstdCompressSync(Buffer.from('text'), { get chunkSize() { ${work} } })`;

test('the termination waits for the current call, and the next call does not begin', async () => {
  const { worker, guard } = startThread(`
    const steps = new Int32Array(new SharedArrayBuffer(12));
    ${withinCall('parentPort.postMessage(steps); Atomics.wait(steps, 0, 0); Atomics.store(steps, 1, 1);')};
    ${withinCall('Atomics.store(steps, 2, 1);')};
  `);
  const [steps] = await once(worker, 'message');
  const terminated = terminate(worker, guard);
  await sleep(50);
  Atomics.store(steps, 0, 1);
  Atomics.notify(steps, 0);
  await terminated;
  assert.deepEqual([...steps], [1, 1, 0]);
});

test('a thread that reaches its heap limit within a call is not waited for', async () => {
  // Node gives such a thread only 16 MiB to end in. A growing array or a large young generation would abort the process.
  const { worker, guard } = startThread(withinCall('for (let kept = null; ; ) kept = { kept };'), {
    resourceLimits: { maxOldGenerationSizeMb: 32, maxYoungGenerationSizeMb: 2 },
  });
  const [error] = await once(worker, 'error');
  assert.equal(error.code, 'ERR_WORKER_OUT_OF_MEMORY');
  await terminate(worker, guard);
});

test('the termination does not wait for the rest of a synchronous decompression', async () => {
  // Node reads the length after it has created the stream, and the thread then waits forever.
  const { worker, guard } = startThread(`
    const get = () => {
      parentPort.postMessage('decompressing');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    };
    zlib.zstdDecompressSync(Object.defineProperty(Buffer.alloc(9), 'byteLength', { get }));
  `);
  await once(worker, 'message');
  const outcome = await Promise.race([terminate(worker, guard), sleep(60_000, 'waits', { ref: false })]);
  await worker.terminate();
  assert.equal(outcome, undefined);
});

test("the synchronous zstd functions give the results and errors of Node's", () => {
  const outcomeOf = (call, bytes, options) => {
    try {
      const result = call(bytes, options);
      return options.info ? [result.buffer, result.engine.bytesWritten] : result;
    } catch (error) {
      return error.code;
    }
  };
  const text = Buffer.from(Array.from({ length: 20_000 }, (_, line) => `line ${line}\n`).join(''));
  const frame = nodeZlib.zstdCompressSync(text);
  const inputs = [text, Buffer.alloc(0), frame, frame.subarray(0, 500), Buffer.concat([frame, text])];
  for (const [ours, nodes] of [
    [zlib.zstdCompressSync, nodeZlib.zstdCompressSync],
    [zlib.zstdDecompressSync, nodeZlib.zstdDecompressSync],
  ])
    for (const options of [{}, { info: true }, { maxOutputLength: 1000 }, { chunkSize: 64 }])
      for (const bytes of inputs)
        assert.deepEqual(outcomeOf(ours, bytes, options), outcomeOf(nodes, bytes, options));
});

test('the search thread makes zlib streams only through the guard', async () => {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(sourceOf('search/thread/search-thread.ts'))],
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    external: ['*/zlib.ts'],
    write: false,
  });
  const imported = [...outputFiles[0].text.matchAll(/^import ([^;]+) from "node:zlib";/gm)].flatMap(
    ([, clause]) => clause.replace(/ as \w+/g, '').match(/[\w*]+/g),
  );
  assert.deepEqual(new Set(imported), new Set(['constants', 'crc32']));
});
