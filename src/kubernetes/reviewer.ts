// TokenReview, SubjectAccessReview and the ages of namespaces. They have a client of their own, so that the patch of the pod label never waits for a connection
// behind them, and is not broken off when one of them gets no answer.
import type {
  V1Namespace,
  V1NamespaceList,
  V1SubjectAccessReview,
  V1TokenReview,
} from '@kubernetes/client-node';
import { ConfigError } from '../config.ts';
import type { Reviewer } from '../contract/rbac.ts';
import { LoggerError } from '../errors.ts';
import { ApiClient, ApiServerError, type KubernetesCall } from './client.ts';

/** The API server may ask a webhook, as on EKS and GKE. */
const CALL_TIMEOUT_MS = 5000;
const TOKEN_REVIEWS = '/apis/authentication.k8s.io/v1/tokenreviews';
const ACCESS_REVIEWS = '/apis/authorization.k8s.io/v1/subjectaccessreviews';
const NAMESPACES = '/api/v1/namespaces';
const HTTP_FORBIDDEN = 403;
const HTTP_NOT_FOUND = 404;
/** A TokenReview has an `error` for a bad token too. Only its text shows that an authenticator, such as a cloud's webhook, has failed. */
const NOT_CHECKED =
  /deadline exceeded|time(d )?out|context canceled|dial tcp|connection (refused|reset)|\bEOF\b|error on the server|internal (server )?error|unable to handle|unavailable|too many requests|not initialized|fetching keys/i;
const NO_RIGHT =
  "the loggers' ServiceAccount needs the RBAC rule {apiGroups: [''], resources: [namespaces], verbs: [get, list]}, to hide the lines of a namespace's predecessor";

export interface ConnectedReviewer extends Reviewer {
  /** That of the loggers. */
  readonly namespace: string;
  close(): Promise<void>;
}

/** Uses $KUBECONFIG if it is set, else the pod's ServiceAccount. Makes no call yet. Rejects with ConfigError. */
export async function connectReviewer(
  givenNamespace: string,
  onCall: (call: KubernetesCall) => void,
): Promise<ConnectedReviewer> {
  const { KUBECONFIG, KUBERNETES_SERVICE_HOST } = process.env;
  if (!KUBECONFIG && !KUBERNETES_SERVICE_HOST)
    throw new ConfigError([
      'DLOG_KUBERNETES_ACCESS needs an API server: run the logger in a pod, or set KUBECONFIG',
    ]);
  const api = new ApiClient({
    namespace: givenNamespace || null,
    callTimeoutMs: CALL_TIMEOUT_MS,
    onCall,
    load: (kubeConfig) => (KUBECONFIG ? kubeConfig.loadFromDefault() : kubeConfig.loadFromCluster()),
  });
  const { namespace } = await api.loaded();
  const closed = new AbortController();
  /** Null for 404. */
  const getNamespaces = <Answer>(path: string): Promise<Answer | null> =>
    api.send<Answer>('namespace_get', NAMESPACES + path, null, closed.signal).catch((cause: unknown) => {
      const status = cause instanceof ApiServerError ? cause.status : null;
      if (status === HTTP_NOT_FOUND) return null;
      throw status === HTTP_FORBIDDEN ? new LoggerError('access-unavailable', NO_RIGHT, { cause }) : cause;
    });
  return {
    namespace,
    async reviewToken(token, audience) {
      const body = { spec: { token, ...(audience && { audiences: [audience] }) } };
      const { status } = await api.send<V1TokenReview>('token_review', TOKEN_REVIEWS, body, closed.signal);
      const { username, groups = [], uid = '', extra = {} } = status?.user ?? {};
      if (status?.authenticated === true && username) return { user: username, groups, uid, extra };
      if (NOT_CHECKED.test(status?.error ?? ''))
        throw new Error(`an authenticator has failed: ${status?.error}`);
      return null;
    },
    async reviewAccess(subject, attributes) {
      const body = { spec: { ...subject, ...attributes } };
      const { status } = await api.send<V1SubjectAccessReview>(
        'access_review',
        ACCESS_REVIEWS,
        body,
        closed.signal,
      );
      if (!status?.allowed && status?.evaluationError)
        throw new Error(`an authorizer has failed: ${status.evaluationError}`);
      return status?.allowed === true;
    },
    async createdMs(name) {
      const found = await getNamespaces<V1Namespace>(`/${encodeURIComponent(name)}`);
      if (found === null) return null;
      const createdMs = Date.parse(String(found.metadata?.creationTimestamp));
      if (Number.isNaN(createdMs)) throw new Error(`the namespace ${name} has no creationTimestamp`);
      return createdMs;
    },
    async namespaces() {
      const list = await getNamespaces<V1NamespaceList>('');
      if (!list?.items) throw new Error('the API server has sent no list of namespaces');
      return list.items.flatMap(({ metadata }) => metadata?.name ?? []);
    },
    close() {
      closed.abort(new Error('the logger stops'));
      return api.close();
    },
  };
}
