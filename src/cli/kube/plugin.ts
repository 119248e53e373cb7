// Runs a kubeconfig's credential plugin as client-go (0.34) does. @kubernetes/client-node (2.0) hides its prompt, gives it neither stdin nor
// KUBERNETES_EXEC_INFO, and never ends it. The package has no option for that, so this replaces the function that starts the plugin.
import { type SpawnOptions, spawn } from 'node:child_process';
import type { KubeConfig } from '@kubernetes/client-node';

/** With `isQuiet`, the plugin's stderr appears only in the error. `signalOf` gives each run the signal that ends it. */
export function attachPlugin(kubeConfig: KubeConfig, isQuiet: boolean, signalOf: () => AbortSignal): void {
  const execFn = (command: string, args: string[] | null, { env = process.env }: SpawnOptions) => {
    const { apiVersion, interactiveMode, provideClusterInfo } = kubeConfig.getCurrentUser()?.exec ?? {};
    const { server, caData } = kubeConfig.getCurrentCluster() ?? {};
    const interactive = interactiveMode !== 'Never' && process.stdin.isTTY === true;
    if (interactiveMode === 'Always' && !interactive) throw new Error('it needs a terminal as stdin');
    const cluster = provideClusterInfo ? { server, 'certificate-authority-data': caData } : undefined;
    const info = JSON.stringify({ apiVersion, kind: 'ExecCredential', spec: { interactive, cluster } });
    const child = spawn(command, args ?? [], {
      env: { ...env, KUBERNETES_EXEC_INFO: info },
      stdio: [interactive ? 'inherit' : 'ignore', 'pipe', 'pipe'],
      signal: signalOf(),
    });
    if (!isQuiet) child.stderr?.pipe(process.stderr);
    // The package waits for both pipes, which a child of the plugin may hold open.
    return child.on('error', () => [child.stdout?.destroy(), child.stderr?.destroy()]);
  };
  for (const one of Reflect.get(kubeConfig, 'authenticators')) if ('execFn' in one) one.execFn = execFn;
}
