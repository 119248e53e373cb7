// kcat, which reports neither offsets nor acknowledgements: `produce` prints nothing. README.md describes the arguments and
// the output.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { guardChild } from '../../../src/tools/local-cluster/child.ts';

const [
  ,
  ,
  role = '',
  bootstrap = '',
  topic = '',
  count = '',
  name = '',
  pauseMs = '',
  codec = '',
  idempotent = '',
] = process.argv;
const common = ['-b', bootstrap, '-t', topic];
const roleArguments =
  role === 'produce'
    ? ['-P', '-z', codec, '-X', `enable.idempotence=${idempotent}`]
    : ['-C', '-p', '0', '-o', 'beginning', '-c', count, '-u', '-f', '%o %T %s\\n'];
const kcat = spawn(process.env.KCAT_BIN || 'kcat', [...common, ...roleArguments], {
  stdio: ['pipe', 'inherit', 'inherit'],
});
guardChild(kcat);
const exited = once(kcat, 'exit');
if (role === 'produce')
  for (let number = 1; number <= Number(count); number += 1) {
    kcat.stdin.write(`${name}:${number}\n`);
    await sleep(Number(pauseMs));
  }
kcat.stdin.end();
const [code] = await exited;
process.exitCode = code ?? 1;
