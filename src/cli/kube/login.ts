// The token that `dlog --kube` presents to loggers that let Kubernetes decide about access.
//
// The kubeconfig's own token names the user, but it also opens the API server, and anybody can give a pod a logger's labels. So it goes only
// to a release that has a ClusterRole, which takes an administrator of the cluster. Otherwise, and if no token names the user to the
// cluster, dlog requests a token of the release's ServiceAccount for administrators. Only loggers accept that one.
import type { V1ClusterRole, V1SelfSubjectReview, V1SelfSubjectRulesReview } from '@kubernetes/client-node';
import { AUDIENCE, REQUESTER } from '../../common/contract/rbac.ts';
import { type ApiClient, ApiServerError, isRefusal } from '../../common/kubernetes/index.ts';
import { CliError } from '../failures.ts';

/** On the loggers' pods. Names that ServiceAccount. */
export const LOGIN_ANNOTATION = 'distributed-logger/login-account';
/** The least that the API server allows. */
const LIFETIME_SECONDS = 600;
const RENEW_MS = { own: 1000, requested: 60_000 };
const RULES_REVIEWS = '/apis/authorization.k8s.io/v1/selfsubjectrulesreviews';
const SELF_REVIEWS = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
const CLUSTER_ROLES = '/apis/rbac.authorization.k8s.io/v1/clusterroles';

/** Resolves with the client option `token`, which is renewed until `ended` aborts. Rejects with CliError or the reason of `signal`. */
export async function logIn(
  api: ApiClient,
  account: string,
  isRefused: (token: string) => Promise<boolean>,
  signal: AbortSignal,
  ended: AbortSignal,
): Promise<() => string> {
  try {
    const own = await ownToken(api);
    // Only a proxy in front of the API server, such as Rancher, may know the token.
    const sendsOwn = own !== '' && (await isTrusted(api, account, signal)) && !(await isRefused(own));
    const obtain = (until: AbortSignal): Promise<string> =>
      sendsOwn ? ownToken(api) : requestToken(api, account, until);
    let token = await obtain(signal);
    const renew = async (): Promise<void> => {
      token = await obtain(ended).catch(() => token);
    };
    const timer = setInterval(() => void renew(), RENEW_MS[sendsOwn ? 'own' : 'requested']).unref();
    ended.addEventListener('abort', () => clearInterval(timer));
    return () => token;
  } catch (cause) {
    if (!(cause instanceof ApiServerError)) throw cause;
    if (!isRefusal(cause)) throw new CliError('kube-unreachable', cause.message, { cause });
    const hint = `the loggers cannot check who you are if you log in with a certificate, a password, impersonation or a proxy such as Rancher. Administrators need permission to create serviceaccounts/token for ${account}. Other users can set DLOG_TOKEN=$(kubectl create token ACCOUNT --audience ${AUDIENCE}) for a ServiceAccount that may read their pod logs`;
    throw new CliError('kube-refused', cause.message, { cause, hint });
  }
}

/** Empty for a certificate or a password, and for an impersonation, whose token has the rights of another user. */
async function ownToken(api: ApiClient): Promise<string> {
  const { Authorization = '', 'Impersonate-User': other } = await api.credentials();
  return other ? '' : (/^Bearer (.*)/.exec(Authorization)?.[1] ?? '');
}

function nullIfRefused(error: unknown): null {
  if (error instanceof ApiServerError && isRefusal(error)) return null;
  throw error;
}

async function isTrusted(api: ApiClient, account: string, signal: AbortSignal): Promise<boolean> {
  const name = `distributed-logger:${(await api.loaded()).namespace}:${account}`;
  const path = `${CLUSTER_ROLES}/${encodeURIComponent(name)}`;
  const role = await api.send<V1ClusterRole>('login', path, null, signal).catch(nullIfRefused);
  return role?.metadata?.name === name;
}

/**
 * The namespaces of the releases that have that ClusterRole. The chart binds it to all users, and all may review their own rules. No
 * namespace can have the name that is reviewed, so only ClusterRoleBindings count, which no tenant can create.
 */
export async function trustedNamespaces(api: ApiClient, signal: AbortSignal): Promise<string[]> {
  const review = await api
    .send<V1SelfSubjectRulesReview>('login', RULES_REVIEWS, { spec: { namespace: '_' } }, signal)
    .catch(nullIfRefused);
  const names = review?.status?.resourceRules.flatMap(({ resourceNames = [] }) => resourceNames) ?? [];
  return [
    ...new Set(names.flatMap((name) => /^distributed-logger:([a-z\d-]+):.+-admin$/.exec(name)?.[1] ?? [])),
  ];
}

async function requestToken(api: ApiClient, name: string, signal: AbortSignal): Promise<string> {
  const { core, namespace } = await api.loaded();
  // The audit then names the user. Kubernetes before 1.28 does not know this review.
  const self = await api.send<V1SelfSubjectReview>('login', SELF_REVIEWS, {}, signal).catch(() => null);
  const user = self?.status?.userInfo?.username;
  const audiences = user ? [AUDIENCE, REQUESTER + user] : [AUDIENCE];
  const body = { spec: { audiences, expirationSeconds: LIFETIME_SECONDS } };
  const { status } = await api.call('login', `request a token of ServiceAccount ${name}`, signal, (options) =>
    core.createNamespacedServiceAccountToken({ namespace, name, body }, options),
  );
  return status?.token ?? '';
}
