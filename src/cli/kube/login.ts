// The token that `dlog --kube` presents to loggers that let Kubernetes decide about access.
//
// The kubeconfig's own token names the user, but it also opens the API server, and anybody can give a pod a logger's labels. So it goes only
// to a release that has a ClusterRole, which takes an administrator of the cluster. Otherwise, and for a kubeconfig with a certificate, dlog
// requests a token of the release's ServiceAccount for administrators. Only loggers accept that one.
import { AUDIENCE } from '../../contract/rbac.ts';
import { type ApiClient, ApiServerError, isRefusal } from '../../kubernetes/index.ts';
import { CliError } from '../failures.ts';

/** On the loggers' pods. Names that ServiceAccount. */
export const LOGIN_ANNOTATION = 'distributed-logger/login-account';
/** The least that the API server allows. */
const LIFETIME_SECONDS = 600;
const RENEW_MS = 60_000;

/** Resolves with the client option `token`, which is renewed until `ended` aborts. Rejects with CliError or the reason of `signal`. */
export async function logIn(
  api: ApiClient,
  account: string,
  signal: AbortSignal,
  ended: AbortSignal,
): Promise<() => string> {
  try {
    const sendsOwn = (await ownToken(api)) !== '' && (await isTrusted(api, account, signal));
    const obtain = (until: AbortSignal): Promise<string> =>
      sendsOwn ? ownToken(api) : requestToken(api, account, until);
    let token = await obtain(signal);
    const renew = async (): Promise<void> => {
      token = await obtain(ended).catch(() => token);
    };
    const timer = setInterval(() => void renew(), RENEW_MS).unref();
    ended.addEventListener('abort', () => clearInterval(timer));
    return () => token;
  } catch (cause) {
    if (!(cause instanceof ApiServerError)) throw cause;
    if (!isRefusal(cause)) throw new CliError('kube-unreachable', cause.message, { cause });
    const hint = `the kubeconfig has no token for these loggers: set DLOG_TOKEN=$(kubectl create token ACCOUNT --audience ${AUDIENCE}) for a ServiceAccount that may read your pods' logs`;
    throw new CliError('kube-refused', cause.message, { cause, hint });
  }
}

/** Empty for a certificate. */
const ownToken = async (api: ApiClient): Promise<string> =>
  (await api.authorization())?.replace(/^Bearer /, '') ?? '';

async function isTrusted(api: ApiClient, account: string, signal: AbortSignal): Promise<boolean> {
  const { clientNode, kubeConfig, namespace } = await api.loaded();
  const rbac = kubeConfig.makeApiClient(clientNode.RbacAuthorizationV1Api);
  const name = `distributed-logger:${namespace}:${account}`;
  try {
    const role = await api.call('login', `get clusterrole ${name}`, signal, (options) =>
      rbac.readClusterRole({ name }, options),
    );
    return role.metadata?.name === name;
  } catch (error) {
    if (error instanceof ApiServerError && isRefusal(error)) return false;
    throw error;
  }
}

async function requestToken(api: ApiClient, name: string, signal: AbortSignal): Promise<string> {
  const { core, namespace } = await api.loaded();
  const body = { spec: { audiences: [AUDIENCE], expirationSeconds: LIFETIME_SECONDS } };
  const { status } = await api.call('login', `request a token of ServiceAccount ${name}`, signal, (options) =>
    core.createNamespacedServiceAccountToken({ namespace, name, body }, options),
  );
  return status?.token ?? '';
}
