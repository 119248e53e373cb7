// A context of the kubeconfig as it was at one moment, for a command that connects many times. The name alone is not enough: kubens
// changes a context's namespace, and many tools write every cluster's kubeconfig with the same names.
import type { KubeConfig } from '@kubernetes/client-node';
import { newKubeConfig } from '../../common/kubernetes/index.ts';
import { CliError } from '../failures.ts';
import type { GlobalOptions } from '../global-options.ts';
import { configure, loadFiles } from './kubeconfig.ts';

export interface PinnedContext {
  readonly name: string;
  readonly namespace: string;
  readonly server: string | undefined;
  /** Distinguishes clusters behind tunnels with the same local address. */
  readonly authority: string | undefined;
}

/** Rejects with CliError. */
export async function pinContext(
  options: Partial<Pick<GlobalOptions, 'kubeconfig' | 'context'>>,
): Promise<PinnedContext> {
  const kubeConfig = await newKubeConfig();
  configure(kubeConfig, options.context, (one) =>
    loadFiles(one, options.kubeconfig ?? process.env.KUBECONFIG),
  );
  return currentOf(kubeConfig);
}

/** Gives the current context its pinned namespace. Throws CliError if the context now leads to another cluster. */
export function holdTo(kubeConfig: KubeConfig, { name, namespace, server, authority }: PinnedContext): void {
  const now = currentOf(kubeConfig);
  if (now.server !== server || now.authority !== authority)
    throw new CliError(
      'kube-config',
      `the context ${name} points to a different cluster than when dlog started`,
      {
        hint: 'restore the kubeconfig, or restart dlog to use the other cluster',
      },
    );
  kubeConfig.contexts = kubeConfig.contexts.map((each) =>
    each.name === name ? { ...each, namespace } : each,
  );
}

function currentOf(kubeConfig: KubeConfig): PinnedContext {
  const name = kubeConfig.getCurrentContext();
  const cluster = kubeConfig.getCurrentCluster();
  return {
    name,
    namespace: kubeConfig.getContextObject(name)?.namespace ?? 'default',
    server: cluster?.server,
    authority: cluster?.caData ?? cluster?.caFile,
  };
}
