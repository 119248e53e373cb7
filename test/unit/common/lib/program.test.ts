import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

const PROGRAM = new URL('../../../../src/common/lib/program.ts', import.meta.url).href;

/** Runs `script` as if it were a container's first process, which ignores a SIGTERM that it does not handle. */
function asFirstProcess(script: string) {
  const program = `
    import { setTimeout as sleep } from 'node:timers/promises';
    import { endOnSignalDuringStart, runProgram } from ${JSON.stringify(PROGRAM)};
    const { pid } = process;
    Object.defineProperty(process, 'pid', { value: 1 });
    process.on('SIGTERM', () => {});
    const terminate = () => process.kill(pid, 'SIGTERM') && sleep(30_000);
    const running = { stop: async (reason) => console.log('stopped by ' + reason) };
    ${script};
  `;
  const args = ['--input-type=module', '--eval', program];
  const { status, stdout } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  return { status, stdout };
}

test('SIGTERM ends a first process that is loading or starting', () => {
  for (const script of [
    'endOnSignalDuringStart(); await terminate()',
    'await runProgram(() => terminate().then(() => running))',
  ])
    assert.deepEqual(asFirstProcess(script), { status: 143, stdout: '' });
});

test('once it has started, SIGTERM stops it in an orderly way', () => {
  const script = 'endOnSignalDuringStart(); await runProgram(async () => running); await terminate()';
  assert.deepEqual(asFirstProcess(script), { status: 0, stdout: 'stopped by SIGTERM\n' });
});
