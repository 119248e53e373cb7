// Preloaded into a logger of any version (`--import`). It edits the search thread's code as that loads, from sources or from a bundle:
// a hundred records without an index count as millions do, and TEST_INDEX stops the indexer, whose work would be over in a moment.
import { writeSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { workerData } from 'node:worker_threads';

/** By TEST_INDEX, the functions of indexer/plan.ts that plan no block. */
const STOPPED = { none: ['newestOf', 'olderOf'], newest: ['olderOf'] };
const SIZES = { unindexedRows: 100, firstRows: 200 };

function edited(original) {
  let source = original;
  for (const [name, size] of Object.entries(SIZES))
    source = source.replace(new RegExp(String.raw`\b${name}:\s*\d[\d_e]*`), () => {
      // The test waits for this line, so that a new name does not go unnoticed.
      writeSync(2, `scaled ${name}\n`);
      return `${name}: ${size}`;
    });
  for (const name of STOPPED[process.env.TEST_INDEX] ?? [])
    source = source.replace(
      // A bundle appends a number to a name that two modules have.
      new RegExp(String.raw`function\s+(${name}\d*)\((?=\s*indexed)`),
      'function $1() { return null; } function $1Stopped(',
    );
  // A slice of a search then ends after one step, so even these few records take several pages.
  return process.env.TEST_INDEX === 'newest' ? source.replace(/\b(SLICE_MS\d*\s*=)\s*\d+/, '$1 -1') : source;
}

function load(url, context, next) {
  const loaded = next(url, context);
  // The suites build today's bundles into node_modules/.cache.
  const isOurs = url.startsWith('file:') && !/\/node_modules\/(?!\.cache\/)/.test(url);
  return isOurs ? { ...loaded, source: edited(Buffer.from(loaded.source).toString()) } : loaded;
}

const isSearchThread = workerData?.directory?.endsWith('/search');
if (isSearchThread) registerHooks({ load });
