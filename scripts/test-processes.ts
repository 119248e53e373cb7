// Decides which test files share a process, and in which order the processes start. Node's runner starts one for each file, in the
// order of their names. A small file then spends most of its time loading and compiling the same modules as its neighbours.
// `--test-isolation=none` is no way out: it uses one core, and applies the hooks of each file to all tests.
import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';

/** The folders whose files share a process. */
const SHARED =
  /^test\/(unit\/((tools|interfaces|pod-logs|storage|consensus|common)\/)?[^/]+|unit|integration\/[^/]+|chart|compat)(?=\/)/;

const ALONE = [
  // These measure the memory of their process.
  'test/unit/interfaces/http/request/body.test.ts',
  'test/unit/storage/log/tables/producers.test.ts',
  // With these, their folder would run long after all others have ended.
  'test/compat/data.test.ts',
  'test/compat/degraded.test.ts',
  'test/compat/differential.test.ts',
];

/**
 * These start first, so that no core idles while one of them ends. Tests that only compute alternate with tests of clusters, which often
 * wait. Fewer clusters then run at a time, and a running cluster takes processor time even while its test waits for a core.
 */
const LONGEST = [
  'test/integration/replication',
  'test/integration/logger',
  'test/unit/interfaces/http',
  'test/simulation/simulation.test.ts',
  'test/unit/consensus/peers',
  'test/chart',
  'test/integration/stack',
  'test/unit/cli',
  'test/integration/security',
  'test/simulation/service.test.ts',
  'test/compat',
  'test/compat/data.test.ts',
  'test/compat/differential.test.ts',
  'test/fuzz/fuzz.test.ts',
  'test/integration/bucket',
  'test/unit/pod-logs/search',
  'test/integration/upgrade',
  'test/integration/kafka',
  'test/unit/storage/log',
  'test/integration/consul',
  'test/simulation/bucket.test.ts',
  'test/integration/client',
  'test/unit/client',
  'test/simulation/crash-steps.test.ts',
  'test/integration/verify',
  'test/unit/storage/bucket',
  'test/unit/tools/verify',
  'test/integration/cli',
  'test/unit/storage/cleaner',
  'test/unit/interfaces/kafka',
  'test/unit/leadership',
  'test/unit/consensus/consul',
  'test/unit/bench',
];

/** Writes a module for each process into `directory`, and returns their paths, which sort in the order of the starts. */
export function writeProcesses(files: readonly string[], directory: string): string[] {
  const paths = [...new Set(files.map((file) => relative('.', file)))].sort();
  const groups = Map.groupBy(paths, (path) => (!ALONE.includes(path) && SHARED.exec(path)?.[0]) || path);
  const names = new Set([...LONGEST.filter((name) => groups.has(name)), ...groups.keys()]);
  return [...names].map((name, at) => {
    const entry = join(directory, `${String(at).padStart(3, '0')}-${name.replaceAll('/', '-')}.mjs`);
    writeFileSync(entry, moduleOf(groups.get(name) ?? []));
    return entry;
  });
}

/** Of several files, each is a suite, which limits its hooks to its tests. The next file loads when that suite has ended. */
function moduleOf(files: readonly string[]): string {
  const load = (file: string): string => `import(${JSON.stringify(pathToFileURL(file))})`;
  const run = (file: string): string =>
    files.length === 1 ? load(file) : `describe(${JSON.stringify(file)}, () => ${load(file)})`;
  return [
    "import { describe } from 'node:test';",
    `import { beginFile } from ${JSON.stringify(import.meta.resolve('../test/support/times.ts'))};`,
    ...files.map((file) => `beginFile(${JSON.stringify(file)});\nawait ${run(file)};`),
  ].join('\n');
}
