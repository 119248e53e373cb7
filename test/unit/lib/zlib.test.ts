// Without the guard, the first test aborts its process within a few dozen terminations.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { build, transform } from 'esbuild';
import { createZlibGuard, terminate } from '../../../src/lib/zlib.ts';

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
      const frame = zlib.zstdCompressSync('text');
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
const withinCall = (work) => `zlib.zstdCompressSync('text', { get chunkSize() { ${work} } })`;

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
  const { worker, guard } = startThread(withinCall('for (const kept = []; ; ) kept.push({});'), {
    resourceLimits: { maxOldGenerationSizeMb: 32 },
  });
  const [error] = await once(worker, 'error');
  assert.equal(error.code, 'ERR_WORKER_OUT_OF_MEMORY');
  await terminate(worker, guard);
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
