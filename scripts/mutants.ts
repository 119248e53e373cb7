// npm run mutants [-- PATTERN...]: puts each mutant of test/mutants/table.ts into a copy of the sources, and runs the tests that must
// detect it. Fails if a mutant survives or no longer applies, or if its tests fail without it. A pattern selects by name or file.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { type Command, mutated, SOURCE_MUTANTS, type SourceMutant } from '../test/mutants/table.ts';

const COMMAND_MS = 300_000;
const SEEDS = 5;
const COPIED = ['src', 'test', 'scripts', 'package.json', 'tsconfig.json'];
const IN_ONE_PROCESS = [
  '--import=./test/support/fixed-seed.ts',
  '--test',
  '--test-isolation=none',
  '--test-reporter=tap',
];
/** A failed test in TAP, or a failed run of the simulation. */
const FAILURE = /^\s*not ok \d+ - (.*)\n|^(seed \d+, .*)\n/m;
const root = resolve(import.meta.dirname, '..');

interface Verdict {
  readonly isKilled: boolean;
  readonly note: string;
}

function argumentsOf(command: Command): string[] {
  if ('tests' in command) return [...IN_ONE_PROCESS, ...command.tests];
  const kind = 'mode' in command ? [`--${command.mode}`] : ['--schedule', command.schedule];
  return ['scripts/simulate.ts', ...kind, '--bail', '--seed', '1', '--seeds', String(command.seeds ?? SEEDS)];
}

/** Runs up to the first failure, and resolves with what names it; null if the run passes. A run that hangs fails. */
async function failureOf(copy: string, command: Command): Promise<string | null> {
  const child = spawn(process.execPath, argumentsOf(command), {
    cwd: copy,
    env: { ...process.env, NODE_COMPILE_CACHE: join(copy, 'cache') },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: COMMAND_MS,
    killSignal: 'SIGKILL',
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      if (FAILURE.test(output)) child.kill('SIGKILL');
    });
  const [status] = await once(child, 'close');
  if (status === 0) return null;
  const [, test, run] = FAILURE.exec(output) ?? [];
  return test ?? run ?? /^\w*Error\b.*/m.exec(output)?.[0] ?? `it ends with ${status ?? 'a timeout'}`;
}

/** By command. */
const withoutMutant = new Map<string, Promise<string | null>>();

async function verdictOn(mutant: SourceMutant, copy: string): Promise<Verdict> {
  const { file, killedBy } = mutant;
  const source = readFileSync(join(copy, file), 'utf8');
  const changed = mutated(source, mutant);
  if (changed === null) return { isKilled: false, note: `its text is not found exactly once in ${file}` };
  const command = `node ${argumentsOf(killedBy).join(' ')}`;
  if (!withoutMutant.has(command)) await withoutMutant.set(command, failureOf(copy, killedBy)).get(command);
  writeFileSync(join(copy, file), changed);
  const failure = await failureOf(copy, killedBy);
  writeFileSync(join(copy, file), source);
  const red = await withoutMutant.get(command);
  if (red !== null) return { isKilled: false, note: `red without it: ${command}: ${red}` };
  if (failure === null) return { isKilled: false, note: `survives: ${command}` };
  return { isKilled: !/SyntaxError|is not defined/.test(failure), note: failure };
}

const patterns = process.argv.slice(2);
const waiting = Object.entries(SOURCE_MUTANTS).filter(
  ([name, { file }]) =>
    patterns.length === 0 || patterns.some((one) => name.includes(one) || file.includes(one)),
);
const total = waiting.length;
let killed = 0;

/** Each worker changes its own copy. */
async function work(): Promise<void> {
  const copy = mkdtempSync(join(tmpdir(), 'mutants-'));
  try {
    const filter = (path: string): boolean => basename(path) !== 'node_modules';
    for (const name of COPIED) cpSync(join(root, name), join(copy, name), { recursive: true, filter });
    symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const [name, mutant] = next;
      const { isKilled, note } = await verdictOn(mutant, copy);
      console.log(`${isKilled ? 'killed' : 'FAILED'}  ${name}\n        ${note}`);
      if (isKilled) killed += 1;
    }
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

await Promise.all(Array.from({ length: Math.min(total, availableParallelism()) }, work));
console.log(
  total === 0 ? `no mutant matches ${patterns.join(', ')}` : `${killed} of ${total} mutants were killed`,
);
process.exitCode = total > 0 && killed === total ? 0 : 1;
