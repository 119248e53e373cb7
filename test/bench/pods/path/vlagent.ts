// Runs vlagent's collector for Kubernetes. That finds its files through the Kubernetes API (api.ts).
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { guardChild } from '../../../../src/tools/local-cluster/child.ts';
import type { LogFile } from './files.ts';

interface Place {
  readonly directory: string;
  readonly kubeconfig: string;
  readonly files: readonly LogFile[];
  readonly urls: readonly string[];
}

/** It sends every line to each of `urls`. Returns its process id. */
export function startVlagent(
  stack: AsyncDisposableStack,
  program: string,
  { directory, kubeconfig, files, urls }: Place,
): number {
  const links = join(directory, 'containers');
  mkdirSync(links, { recursive: true });
  for (const [id, { namespace, pod, container, path }] of files.entries())
    symlinkSync(path, join(links, `${pod}_${namespace}_${container}-${id}.log`));
  const flags = [
    '-httpListenAddr=127.0.0.1:0',
    '-kubernetesCollector',
    `-kubernetesCollector.logsPath=${links}`,
    `-tmpDataPath=${directory}`,
    '-loggerLevel=ERROR',
    ...urls.map((url) => `-remoteWrite.url=${url}/insert/native`),
  ];
  const env = { KUBECONFIG: kubeconfig };
  const child = spawn(program, flags, { env, stdio: ['ignore', 'ignore', 'inherit'] });
  guardChild(child);
  stack.defer(async () => void (child.kill('SIGKILL') && (await once(child, 'exit'))));
  return child.pid as number;
}
