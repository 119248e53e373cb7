// `node scripts/test.ts SUITE [FLAG…] [FILE…]`: runs a suite with Node's test runner. Flags, written as --name=value, go to
// that runner. Files replace those of the suite: `npm test -- test/integration/stack/stack.test.ts`. `--short` runs a
// part of a long suite, and `--without=SUITE` leaves out the files of another. `--no-build` keeps the bundles of the last run,
// which a suite that runs beside this one may be using.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { filesOf, SUITES } from './suites.ts';
import { writeProcesses } from './test-processes.ts';

const EXIT_USAGE = 64;
const OWN_FLAG = /^--(short$|no-build$|without=)/;
const CACHE = resolve('node_modules/.cache');

const [name = '', ...rest] = process.argv.slice(2);
const suite = Object.hasOwn(SUITES, name) ? SUITES[name] : undefined;
if (!suite) {
  console.error(`unknown suite '${name}': expected one of ${Object.keys(SUITES).join(', ')}`);
  process.exit(EXIT_USAGE);
}

const short = rest.includes('--short') ? suite.short : undefined;
const env: NodeJS.ProcessEnv = {
  ...suite.environment,
  ...process.env,
  ...short?.environment,
  NODE_COMPILE_CACHE: `${CACHE}/node`,
};
if (suite.bundled) {
  env.PROGRAMS = `${CACHE}/programs`;
  if (!rest.includes('--no-build'))
    execFileSync(process.execPath, ['scripts/build.ts', env.PROGRAMS], { stdio: 'inherit' });
}

const named = rest.filter((word) => !word.startsWith('-'));
const chosen = named.flatMap((pattern) => {
  const found = globSync(pattern);
  if (found.length > 0) return found;
  console.error(`no file matches '${pattern}'`);
  return process.exit(EXIT_USAGE);
});
const files = named.length > 0 ? chosen : filesOf(suite, rest);
// Not in node_modules, where the runner finds no tests.
mkdirSync('.cache', { recursive: true });
const entries = mkdtempSync('.cache/tests-');
const flags = rest.filter((word) => word.startsWith('-') && !OWN_FLAG.test(word));
const hasReporter = flags.some((flag) => flag.startsWith('--test-reporter='));
// That flag would end a shared process after its first file.
const mayShare = files.length > 1 && !flags.includes('--test-force-exit');
const runner = spawn(
  process.execPath,
  [
    '--test',
    `--import=${import.meta.resolve('../test/support/fixed-seed.ts')}`,
    ...(suite.nodeOptions ?? []),
    `--test-concurrency=${suite.concurrency}`,
    ...(hasReporter ? [] : [`--test-reporter=${suite.reporter ?? 'spec'}`]),
    ...(suite.timeoutMs ? [`--test-timeout=${suite.timeoutMs}`] : []),
    ...(suite.setup ? [`--test-global-setup=${suite.setup}`] : []),
    ...(short?.without ? [`--test-skip-pattern=${short.without}`] : []),
    ...flags,
    ...(mayShare ? writeProcesses(files, entries) : files),
  ],
  { env, stdio: 'inherit' },
);
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => runner.kill(signal));
const [code] = await once(runner, 'exit');
rmSync(entries, { recursive: true });
process.exit(code ?? 1);
