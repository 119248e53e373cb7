import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { syncBuiltinESMExports } from 'node:module';
import hooks from 'node:perf_hooks';
import test, { type TestContext } from 'node:test';
import v8 from 'node:v8';
import vm from 'node:vm';
import { bufferOptions } from '../../../src/common/engine.ts';

const ENGINE = new URL('../../../src/common/engine.ts', import.meta.url).href;

const PROGRAM = `
  import * as engine from ${JSON.stringify(ENGINE)};
  engine.tuneEngine();
  engine.tuneCollector();
  await engine.startSmall(() => engine.loadWhole(async () => console.log('started')));
`;

// In a separate process: V8 reports an unknown option on stderr and ignores it.
test('V8 knows every option that it is given', () => {
  const args = ['--input-type=module', '--eval', PROGRAM];
  const { stdout, stderr, status } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 });
  assert.deepEqual({ stdout, stderr, status }, { stdout: 'started\n', stderr: '', status: 0 });
});

test('the option for buffers is set only in the versions of V8 that have it', (t) => {
  const real = Object.getOwnPropertyDescriptor(process.versions, 'v8');
  t.after(() => Object.defineProperty(process.versions, 'v8', real));
  const isSetIn = (value) => {
    Object.defineProperty(process.versions, 'v8', { value });
    return bufferOptions().length > 0;
  };
  const versions = ['14.6.202.34-node.59', '14.7.1.1', '14.8.1.1-node.3', '14.10.1.1', '15.0.1.1'];
  assert.deepEqual(versions.map(isSetIn), [true, true, false, false, false]);
});

/** Runs `work` in a new process after 20 MiB of buffers have become old garbage. Returns whether they were freed. */
function freesGarbage(before: string, work: string): string {
  const program = `
    import * as engine from ${JSON.stringify(ENGINE)};
    import { setTimeout as sleep } from 'node:timers/promises';
    const young = async () => { gc({ type: 'minor' }); await sleep(10); };
    ${before};
    await young();
    let buffers = [Buffer.alloc(20 * 2 ** 20, 1)];
    const garbage = new WeakRef(buffers[0].buffer);
    await sleep(0);
    gc({ type: 'minor' }); gc({ type: 'minor' });
    buffers = null;
    ${work};
    console.log(garbage.deref() === undefined ? 'freed' : 'kept');
  `;
  // Without incremental marking, V8 starts no collection of its own for so little.
  const args = ['--expose-gc', '--no-incremental-marking', '--input-type=module', '--eval', program];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 });
  return (stdout + stderr).trim();
}

test('garbage is collected at once only when the process grows near the limit', () => {
  const freed = [1, 2 ** 40].map((bytes) =>
    freesGarbage(
      `engine.limitGarbage(${bytes}, ${bytes})`,
      'await sleep(50); buffers = Buffer.alloc(20 * 2 ** 20, 1); await young()',
    ),
  );
  assert.deepEqual(freed, ['freed', 'kept']);
});

test('the spare memory is what the process and its sockets leave of the critical size', () => {
  const program = `
    import * as engine from ${JSON.stringify(ENGINE)};
    import { setTimeout as sleep } from 'node:timers/promises';
    process.memoryUsage.rss = () => 300;
    const spares = [1000, Infinity].map((limit) => engine.limitGarbage(1000, limit, () => 50));
    await sleep(100);
    console.log(spares.map((spare) => spare()).join());
  `;
  const args = ['--input-type=module', '--eval', program];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 });
  assert.equal(stdout + stderr, '500,Infinity\n');
});

test('near the limit, garbage is collected when a buffer is filled, of which V8 notices nothing', () => {
  const program = `
    import * as engine from ${JSON.stringify(ENGINE)};
    import { setTimeout as sleep } from 'node:timers/promises';
    engine.limitGarbage(1, 1);
    await sleep(50);
    let arriving = Buffer.allocUnsafeSlow(40 * 2 ** 20);
    await sleep(50);
    const garbage = new WeakRef(arriving.buffer);
    arriving.fill(1);
    arriving = null;
    await sleep(50);
    console.log(garbage.deref() === undefined);
  `;
  const args = ['--no-incremental-marking', '--input-type=module', '--eval', program];
  assert.equal(spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 }).stdout, 'true\n');
});

test('at the limit, garbage is collected although the resident size does not grow', () => {
  const grow = 'await sleep(50); buffers = Buffer.allocUnsafeSlow(20 * 2 ** 20); await young()';
  assert.equal(freesGarbage('process.memoryUsage.rss = () => 1; engine.limitGarbage(1, 1)', grow), 'freed');
});

test('an idle thread can return its garbage', () => {
  assert.equal(freesGarbage('', 'engine.shrinkHeap()'), 'freed');
});

const MiB = 1024 * 1024;
const [USUAL, EARLY] = ['--heap-growing-percent=100', '--heap-growing-percent=20'];

/** Tunes a fake V8. The result ends a collection with these sizes, and returns the options that were set after it. */
async function tunedCollector(t: TestContext, limitBytes?: number) {
  // The query gives each test its own copy of the module, which remembers the last option.
  const { tuneCollector, limitGarbage, onMemoryCritical } = await import(
    `${ENGINE}?${encodeURIComponent(t.name)}`
  );
  const options: string[] = [];
  let collected = (): void => assert.fail('collections are not observed');
  let freesBuffersLater = true;
  t.mock.method(v8, 'setFlagsFromString', (option: string) => {
    if (option.endsWith('-array-buffer-sweeping')) freesBuffersLater = !option.startsWith('--no-');
    else if (option !== '--expose-gc') options.push(option);
  });
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  t.mock.method(vm, 'runInNewContext', () => () => {
    nowMs += 100;
    options.push(freesBuffersLater ? 'collect' : 'collect and free');
  });
  const heap = t.mock.method(v8, 'getHeapStatistics');
  const resident = t.mock.method(process.memoryUsage, 'rss');
  class Observer {
    constructor(callback: () => void) {
      collected = callback;
    }
    observe(what: object): void {
      assert.deepEqual(what, { type: 'gc' });
    }
  }
  t.mock.property(hooks, 'PerformanceObserver', Observer as never);
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  tuneCollector();
  limitGarbage(500 * MiB, limitBytes);
  onMemoryCritical.add((isExhausted: boolean) => options.push(isExhausted ? 'exhausted' : 'critical'));
  assert.ok(options.includes(USUAL));
  return (rss: () => number, buffersBytes = 0, heapBytes = 0): string[] => {
    options.length = 0;
    resident.mock.mockImplementation(rss);
    heap.mock.mockImplementation(
      () => ({ used_heap_size: heapBytes, external_memory: buffersBytes }) as v8.HeapInfo,
    );
    collected();
    assert.ok(freesBuffersLater, "V8's own collections must not wait for the buffers");
    return [...options];
  };
}

test('garbage is collected earlier while the process has 60 % of its memory or more', async (t) => {
  const collect = await tunedCollector(t);
  const sizes = [300 * MiB - 1, 300 * MiB, 500 * MiB, 300 * MiB - 1, 100 * MiB];
  assert.deepEqual(
    sizes.map((bytes) => collect(() => bytes)),
    [[], [EARLY], ['collect'], [USUAL], []],
  );
});

test("from 85 % of the container's limit, memory is critical, and collections follow without a pause", async (t) => {
  const collect = await tunedCollector(t, 1000 * MiB);
  assert.deepEqual(
    [800, 816, 820, 849, 850, 849].map((size) => collect(() => size * MiB)),
    [[EARLY], ['collect'], [], [], ['critical', 'collect and free'], []],
  );
});

test('from 92 %, memory is exhausted if a collection has not helped', async (t) => {
  const collect = await tunedCollector(t, 1000 * MiB);
  assert.deepEqual(
    [800, 930, 921, 919].map((size) => collect(() => size * MiB)),
    [[EARLY], ['critical', 'collect and free'], ['exhausted'], ['critical']],
  );
});

test('from 92 %, new buffers start a collection, since the resident size may stand still', async (t) => {
  const collect = await tunedCollector(t, 1000 * MiB);
  const collects = (size: number, buffers: number, heap: number): boolean =>
    collect(() => size * MiB, buffers * MiB, heap * MiB).includes('collect and free');
  assert.deepEqual(
    [collects(919, 0, 100), collects(919, 60, 100), collects(920, 60, 100)],
    [false, false, true],
  );
  assert.deepEqual(
    [collects(920, 20, 100), collects(920, 35, 100), collects(920, 36, 100), collects(920, 36, 100)],
    [false, false, true, false],
  );
  assert.equal(collects(920, 36, 160), false, 'V8 collects young objects itself, without a long pause');
});

test('a large heap is collected at once only for much garbage, or when memory is critical', async (t) => {
  const collect = await tunedCollector(t, 500 * MiB);
  assert.deepEqual(
    [350, 389, 391, 410, 430].map((size) => collect(() => size * MiB, 0, 120 * MiB)),
    [[EARLY], [], ['collect'], [], ['critical', 'collect and free']],
  );
});

test('garbage is collected earlier while buffers have 64 MiB or more', async (t) => {
  const collect = await tunedCollector(t);
  assert.deepEqual(
    [64 * MiB - 1, 64 * MiB, 0].map((bytes) => collect(() => 100 * MiB, bytes)),
    [[], [EARLY], [USUAL]],
  );
});

test('garbage is collected earlier while the size of the process cannot be read', async (t) => {
  const collect = await tunedCollector(t);
  const withoutDescriptors = (): never => {
    throw new Error('EMFILE: too many open files, uv_resident_set_memory');
  };
  assert.deepEqual([collect(withoutDescriptors), collect(() => 100 * MiB)], [[EARLY], [USUAL]]);
});
