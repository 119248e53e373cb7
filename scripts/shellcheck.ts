// Runs ShellCheck on the lab's scripts and on the files that they source, as part of `npm run check`.
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { findShellCheck } from './tools/programs.ts';

const FLAGS = ['--external-sources', '--check-sourced', '--source-path=test/lab'];
const scripts = globSync('test/lab/{lab,engine,shims/*}');

const { status } = spawnSync(await findShellCheck(), [...FLAGS, ...scripts], { stdio: 'inherit' });
process.exitCode = status ?? 1;
