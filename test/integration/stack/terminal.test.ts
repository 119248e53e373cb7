// The local stack on a terminal, which `script` provides.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { eventually } from '../../support/eventually.ts';
import { programFile } from '../../support/programs.ts';

const MAIN = programFile('stack');

test('keys and the status line work on a terminal, which is clean at the end', async (t) => {
  const command = `stty cols 70 rows 24; exec '${process.execPath}' '${MAIN}' --base-port 0 --rate 50`;
  const child = spawn('script', ['--quiet', '--return', '--flush', '--command', command, '/dev/null'], {
    env: { ...process.env, TERM: 'xterm', SHELL: '/bin/sh' },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const exited = once(child, 'close');
  t.after(async () => {
    child.kill('SIGTERM');
    await exited;
  });
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (chunk) => {
    output += chunk;
  });
  const shows = (pattern: RegExp): Promise<RegExpExecArray> =>
    eventually('it is shown', () => pattern.exec(output)).catch(() =>
      assert.fail(`the terminal does not show ${pattern}:\n${output}`),
    );

  const [, epoch] = await shows(/leads in epoch (\d+) · \d+\/s · lag: logger-\d 0, logger-\d/);
  await shows(/… \d+ records up to/);
  child.stdin.write('?');
  await shows(/q quit[\s\S]+k kill the leader/);
  child.stdin.write('k');
  // On a busy machine, an election may take more than one epoch.
  await eventually('a later epoch is shown', () =>
    [...output.matchAll(/leads in epoch (\d+)/g)].some(([, later]) => Number(later) > Number(epoch)),
  );
  child.stdin.write('q');
  await shows(/all processes have exited\r\n/);
  assert.deepEqual(await exited, [0, null]);
  const end = output.slice(output.indexOf('stopping: q was pressed'));
  assert.doesNotMatch(stripVTControlCharacters(end), /leads in epoch/);
});
