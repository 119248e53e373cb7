// Runs the tests of a file in a worker thread. `node:test` tracks every promise of its own thread with async hooks, which
// takes more than half of the time of a simulation.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';

const TIMEOUT_MS = 600_000;

/** The part of a test's context that works in the thread. */
interface Context {
  diagnostic(message: string): void;
}

type Body = (context: Context) => Promise<void> | void;
type Register = (name: string, body: Body) => void;

interface Outcome {
  readonly diagnostics: string[];
  /** As text, because an error loses its fields between threads. */
  failure?: string;
}

/** Returns a replacement for `test`. Pass `import.meta.url`: the thread loads that file again. Names must be unique, and not random. */
export const testsInThread = (file: string): Register => (isMainThread ? delegating(file) : serving(file));

function delegating(file: string): Register {
  let worker: Worker | null = null;
  return (name) =>
    void test(name, { timeout: TIMEOUT_MS }, async (t) => {
      worker ??= new Worker(new URL(file));
      const thread = worker;
      try {
        thread.ref();
        thread.postMessage(name);
        const [{ diagnostics, failure }] = (await once(thread, 'message', { signal: t.signal })) as [Outcome];
        for (const message of diagnostics) t.diagnostic(message);
        if (failure !== undefined) throw new Error(failure);
        thread.unref();
      } catch (error) {
        // The thread may have crashed, or may still run this test.
        worker = null;
        await thread.terminate();
        throw error;
      }
    });
}

function serving(file: string): Register {
  const bodies = new Map<string, Body>();
  parentPort?.on('message', async (name: string) => {
    const outcome: Outcome = { diagnostics: [] };
    try {
      // The file may still be loading.
      await import(file);
      const body = bodies.get(name);
      assert.ok(body, 'the test has another name in the thread');
      await body({ diagnostic: (message) => void outcome.diagnostics.push(message) });
    } catch (error) {
      outcome.failure = inspect(error);
    }
    parentPort?.postMessage(outcome);
  });
  return (name, body) => {
    assert.ok(!bodies.has(name), `two tests have the name ${name}`);
    bodies.set(name, body);
  };
}
