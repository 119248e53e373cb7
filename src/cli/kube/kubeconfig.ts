// Loads the kubeconfig and finds the proxy to the API server as kubectl does: the kubeconfig's own proxy, or that of the environment.
import { existsSync } from 'node:fs';
import { delimiter } from 'node:path';
import type { KubeConfig } from '@kubernetes/client-node';
import { messageOf } from '../../common/errors.ts';
import { proxyFor } from '../../common/lib/proxy.ts';
import { CliError, NoKubeconfig } from '../failures.ts';

export function configure(
  kubeConfig: KubeConfig,
  context: string | undefined,
  load: (kubeConfig: KubeConfig) => void,
): void {
  try {
    load(kubeConfig);
  } catch (cause) {
    if (cause instanceof CliError) throw cause;
    throw new CliError('kube-config', `the kubeconfig cannot be read: ${messageOf(cause)}`, { cause });
  }
  if (context !== undefined) kubeConfig.setCurrentContext(context);
  if (kubeConfig.getCurrentCluster() !== null) return;
  const names = kubeConfig.getContexts().map(({ name }) => name);
  const known = names.length === 0 ? 'it has none' : `it has ${names.join(', ')}`;
  const wanted = context ?? kubeConfig.getCurrentContext();
  throw new CliError(
    'kube-config',
    wanted
      ? `the kubeconfig has no context ${JSON.stringify(wanted)} with a cluster: ${known}`
      : `the kubeconfig names no current context: ${known}`,
  );
}

/** The proxy of the kubeconfig has precedence over the environment. */
export function useProxy(kubeConfig: KubeConfig, environment: NodeJS.ProcessEnv): void {
  const cluster = kubeConfig.getCurrentCluster();
  if (cluster === null) return;
  try {
    const proxyUrl = cluster.proxyUrl ?? proxyFor(cluster.server, environment);
    if (proxyUrl === null) return;
    if (!/^https?:/.test(proxyUrl)) throw new Error(`${proxyUrl} is not an HTTP proxy`);
    kubeConfig.clusters = kubeConfig.clusters.map((each) =>
      each.name === cluster.name ? { ...each, proxyUrl } : each,
    );
  } catch (cause) {
    throw new CliError(
      'kube-config',
      `the API server cannot be reached through the proxy: ${messageOf(cause)}`,
      { cause },
    );
  }
}

/** `paths` is a list as in $KUBECONFIG. kubectl takes the first of equal names and of current contexts; the package fails, or takes the last. */
export function loadFiles(kubeConfig: KubeConfig, paths = ''): void {
  const files = paths.split(delimiter).filter(existsSync);
  for (const file of files.length === 0 && paths ? [paths] : files) {
    const { users, clusters, contexts, currentContext } = kubeConfig;
    kubeConfig.loadFromFile(file);
    kubeConfig.users.unshift(...users);
    kubeConfig.clusters.unshift(...clusters);
    kubeConfig.contexts.unshift(...contexts);
    if (currentContext) kubeConfig.setCurrentContext(currentContext);
  }
  if (paths) return;
  kubeConfig.loadFromDefault();
  // The default of the package if it finds no kubeconfig.
  if (kubeConfig.getCurrentCluster()?.server === 'http://localhost:8080')
    throw new NoKubeconfig('kube-config', 'there is no kubeconfig in $KUBECONFIG or ~/.kube/config');
}
