// Connects the client to the loggers of a release through the Kubernetes API server. The client uses the names and addresses that
// loggers have inside the cluster, and each connection is forwarded to that pod. Redirects and failovers therefore work from
// outside the cluster too.
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KubeConfig, V1Pod } from '@kubernetes/client-node';
import { messageOf } from '../../common/errors.ts';
import { ApiClient, ApiServerError, isRefusal } from '../../common/kubernetes/index.ts';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import { CliError } from '../failures.ts';
import { DEFAULT_TIMEOUT_MS, type GlobalOptions } from '../global-options.ts';
import { ForwardRefused, forward } from './forwarded-stream.ts';
import { configure, loadFiles, useProxy } from './kubeconfig.ts';
import { LOGIN_ANNOTATION, logIn, trustedNamespaces } from './login.ts';
import { holdTo, type PinnedContext } from './pinned-context.ts';
import { attachPlugin } from './plugin.ts';
import { withRetries } from './retries.ts';
import { generatedToken, SECRET_ANNOTATION } from './token-secret.ts';

/** After this long without a new list of the pods, a connection goes to the pod that last had the address. */
const LOOKUP_WAIT_MS = 3000;
/** Another pod may have taken over an address, so it is looked up for each connection, at most this often. */
const LOOKUP_EVERY_MS = 500;
const FORBIDDEN: readonly number[] = [401, 403];

export class KubeLoggers {
  readonly #api: ApiClient;
  readonly #ended = new AbortController();
  #pods: readonly LoggerPod[] = [];
  #context = '';
  #listedMs = Number.NEGATIVE_INFINITY;
  #listing: Promise<void> | null = null;
  /** That of the loggers, and that of the kubeconfig's context. */
  readonly namespaces = { loggers: '', context: '' };
  /** The client option `token`, after `logIn`; null if the loggers' pods name no way to log in. */
  token: (() => string) | null = null;
  /** Called with an error that a retry cannot fix. */
  onRefused: (error: CliError) => void = () => {};

  private constructor(api: ApiClient) {
    this.#api = api;
  }

  /** Rejects with CliError or the reason of `signal`. `load` fills the configuration (default: as kubectl does). */
  static async open(
    options: KubeOptions,
    signal: AbortSignal,
    load: (kubeConfig: KubeConfig) => void = (one) =>
      loadFiles(one, options.kubeconfig ?? process.env.KUBECONFIG),
    environment: NodeJS.ProcessEnv = process.env,
  ): Promise<KubeLoggers> {
    const { timeout: timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const api = new ApiClient({
      namespace: null,
      podSelector: selectorOf(options),
      callTimeoutMs: timeoutMs,
      connectTimeoutMs: timeoutMs,
      load(kubeConfig) {
        configure(kubeConfig, options.pinned?.name ?? options.context, load);
        if (options.pinned) holdTo(kubeConfig, options.pinned);
        useProxy(kubeConfig, environment);
      },
    });
    const loggers = new KubeLoggers(api);
    const { kubeConfig, namespace } = await api.loaded();
    loggers.namespaces.context = namespace;
    loggers.#context = kubeConfig.getCurrentContext();
    let runSignal = (): AbortSignal => signal;
    attachPlugin(kubeConfig, options.json === true && !process.stderr.isTTY, () => runSignal());
    try {
      // This runs the plugin before any call, so that its failure is not taken for the API server's.
      await api.credentials().catch((cause: unknown) => {
        const problem = signal.aborted ? 'it did not finish within --timeout' : messageOf(cause).trim();
        const hint = 'log in with kubectl get pods, or increase --timeout';
        throw new CliError('kube-config', `the kubeconfig's login failed: ${problem}`, { cause, hint });
      });
      runSignal = () => AbortSignal.any([loggers.#ended.signal, deadlineSignal(timeoutMs)]);
      await withRetries(() => loggers.#find(options, `context ${loggers.#context}`, signal), signal);
      if (options.sendsUsersToken && !options.namesNamespace)
        await withRetries(() => loggers.#checkTrusted(signal), signal);
    } catch (cause) {
      await loggers.close();
      if (!(cause instanceof ApiServerError)) throw cause;
      const code = cause.status === null ? 'kube-unreachable' : 'kube-refused';
      throw new CliError(code, cause.message, { cause });
    }
    return loggers;
  }

  /** Never lists the pods of all namespaces: few users may, and any tenant can give a pod a logger's labels. */
  async #find(options: KubeOptions, context: string, signal: AbortSignal): Promise<void> {
    const { namespace: named, mayNamePods, prefersTrusted } = options;
    const own = this.namespaces.context;
    const lookIn = async (namespace: string): Promise<void> => {
      this.#api.useNamespace(namespace);
      this.namespaces.loggers = namespace;
      await this.#list(signal);
      checkPods(this.#pods, options, `namespace ${namespace} of ${context}`);
    };
    if (named !== undefined && !mayNamePods) return await lookIn(named);
    let failure: unknown;
    for (const namespace of prefersTrusted ? [] : new Set([named ?? own, own]))
      try {
        return await lookIn(namespace);
      } catch (error) {
        if (error instanceof CliError ? error.code !== 'kube-no-loggers' : !isRefusal(error)) throw error;
        failure ??= error;
      }
    const trusted = await trustedNamespaces(this.#api, signal);
    if (trusted.length === 0 && failure !== undefined) throw failure;
    if (trusted.length > 1 && !(prefersTrusted && trusted.includes(own)))
      throw new CliError(
        'kube-several-releases',
        `${context} has loggers in the namespaces ${trusted.sort().join(', ')}`,
      );
    await lookIn(trusted.length === 1 ? String(trusted) : own);
  }

  /** Rejects rather than turn to the trusted loggers: a token must not change which loggers a command acts on. */
  async #checkTrusted(signal: AbortSignal): Promise<void> {
    const { namespace, name } = this.release;
    const trusted = await trustedNamespaces(this.#api, signal);
    if (trusted.includes(namespace)) return;
    const others =
      trusted.length > 0 ? `. An administrator installed loggers in ${trusted.sort().join(', ')}` : '';
    throw new CliError(
      'kube-untrusted',
      `no token was sent: anybody who can create pods in namespace ${namespace} could pose as its loggers`,
      { hint: `if your loggers run there, add --release ${namespace}/${name ?? 'NAME'}${others}` },
    );
  }

  /** Rejects as `open`, and is closed then. `isRefused` tries a token on the loggers. */
  async logIn(signal: AbortSignal, isRefused = async (_token: string) => false): Promise<void> {
    const account = this.#pods.find(({ loginAccount }) => loginAccount)?.loginAccount;
    const secret = this.#pods.find(({ tokenSecret }) => tokenSecret)?.tokenSecret;
    try {
      if (account) {
        const attempt = () => logIn(this.#api, account, isRefused, signal, this.#ended.signal);
        this.token = await withRetries(attempt, signal);
      } else if (secret) {
        const token = await withRetries(() => generatedToken(this.#api, secret, signal), signal);
        this.token = () => token;
      }
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  get release(): FoundRelease {
    return {
      context: this.#context,
      namespace: this.namespaces.loggers,
      name: this.#pods[0]?.release ?? null,
    };
  }

  /** URLs for `dial`. */
  get targets(): string[] {
    return this.#pods.map(({ url }) => url);
  }

  /** The client option `dial`. */
  readonly dial = async (host: string, port: number, signal: AbortSignal): Promise<Duplex> => {
    const { clientNode, kubeConfig, namespace } = await this.#api.loaded();
    // A pod keeps its name, but not its address.
    let pod = isIP(bareHost(host)) === 0 ? podOf(host, this.#pods) : null;
    if (pod === null) {
      await this.#lookUp();
      pod = podOf(host, this.#pods);
    }
    if (pod === null) throw new Error(`no logger pod in namespace ${namespace} has the address ${host}`);
    try {
      return await forward(clientNode, kubeConfig, { namespace, pod: pod.name, port }, signal);
    } catch (error) {
      if (error instanceof ForwardRefused && FORBIDDEN.includes(error.status))
        this.onRefused(new CliError('kube-refused', error.message, { cause: error }));
      throw error;
    }
  };

  async close(): Promise<void> {
    this.#ended.abort(new Error('closed'));
    await this.#api.close();
  }

  /** Keeps the known pods if the API server does not answer. */
  #lookUp(): Promise<void> {
    if (performance.now() - this.#listedMs < LOOKUP_EVERY_MS) return Promise.resolve();
    this.#listing ??= this.#list(this.#ended.signal)
      .catch(() => undefined)
      .finally(() => {
        this.#listing = null;
      });
    return Promise.race([this.#listing, sleep(LOOKUP_WAIT_MS, undefined, { ref: false })]);
  }

  async #list(signal: AbortSignal): Promise<void> {
    this.#pods = loggerPods(await this.#api.listPods(signal));
    this.#listedMs = performance.now();
  }
}

export interface KubeOptions
  extends Partial<Pick<GlobalOptions, 'kubeconfig' | 'context' | 'timeout' | 'json'>> {
  readonly namespace?: string | undefined;
  readonly release?: string | undefined;
  /** A label selector instead of the chart's labels. */
  readonly selector?: string;
  /** If `namespace` has no loggers, it is that of the lines to search. */
  readonly mayNamePods?: boolean | undefined;
  /** Loggers that an administrator installed win over those in the context's namespace. */
  readonly prefersTrusted?: boolean | undefined;
  /** The user gave `namespace` as that of the loggers, and so trusts the pods there. */
  readonly namesNamespace?: boolean | undefined;
  /** The loggers get a token that dlog did not obtain for them, so they must be named, or installed by an administrator. */
  readonly sendsUsersToken?: boolean | undefined;
  /** Replaces `context`. */
  readonly pinned?: PinnedContext;
}

export interface FoundRelease {
  readonly context: string;
  readonly namespace: string;
  /** Null if the pods lack Helm's label. */
  readonly name: string | null;
}

export interface LoggerPod {
  readonly name: string;
  /** Null until the pod has an address. */
  readonly ip: string | null;
  readonly release: string | null;
  readonly loginAccount?: string | undefined;
  readonly tokenSecret?: string | undefined;
  readonly ready: boolean;
  /** Base URL of the API, with a name that is stable for the StatefulSet. Only `KubeLoggers.dial` can resolve it. */
  readonly url: string;
}

const NAME_LABEL = 'app.kubernetes.io/name';
const COMPONENT_LABEL = 'app.kubernetes.io/component';
const RELEASE_LABEL = 'app.kubernetes.io/instance';
const DEFAULT_PORT = 8080;
const ENDED: readonly (string | undefined)[] = ['Succeeded', 'Failed'];

function selectorOf({ release, selector }: KubeOptions): string {
  if (selector !== undefined) return selector;
  const ours = `${NAME_LABEL}=distributed-logger,${COMPONENT_LABEL}=logger`;
  return release === undefined ? ours : `${ours},${RELEASE_LABEL}=${release}`;
}

/** The running loggers, ready ones first. */
const loggerPods = (pods: readonly V1Pod[]): LoggerPod[] =>
  pods
    .flatMap((pod) => loggerPod(pod) ?? [])
    .sort((one, other) => Number(other.ready) - Number(one.ready) || one.name.localeCompare(other.name));

function loggerPod({ metadata, spec, status }: V1Pod): LoggerPod | null {
  const name = metadata?.name;
  if (name === undefined || ENDED.includes(status?.phase)) return null;
  // There may be sidecars beside the chart's container.
  const container = spec?.containers.find((each) => each.name === 'logger') ?? spec?.containers[0];
  const port = container?.ports?.find((each) => each.name === 'http')?.containerPort ?? DEFAULT_PORT;
  // The probe shows whether the API uses TLS.
  const scheme = container?.readinessProbe?.httpGet?.scheme === 'HTTPS' ? 'https' : 'http';
  // The name in the chart's certificates.
  const { namespace } = metadata ?? {};
  const host = spec?.subdomain && namespace ? `${name}.${spec.subdomain}.${namespace}.svc` : name;
  return {
    name,
    ip: status?.podIP ?? null,
    release: metadata?.labels?.[RELEASE_LABEL] ?? null,
    loginAccount: metadata?.annotations?.[LOGIN_ANNOTATION],
    tokenSecret: metadata?.annotations?.[SECRET_ANNOTATION],
    ready: status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') ?? false,
    url: `${scheme}://${host}:${port}`,
  };
}

/** Throws CliError if there are no loggers, or several releases to choose from. */
function checkPods(pods: readonly LoggerPod[], options: KubeOptions, where: string): void {
  if (pods.length === 0)
    throw new CliError('kube-no-loggers', `no pod in ${where} has the labels ${selectorOf(options)}`);
  if (options.release !== undefined || options.selector !== undefined) return;
  const releases = [...new Set(pods.map(({ release }) => release ?? '(none)'))].sort();
  if (releases.length > 1)
    throw new CliError(
      'kube-several-releases',
      `${where} has loggers of the releases ${releases.join(', ')}`,
    );
}

/** Removes the brackets of an IPv6 address in a URL. */
const bareHost = (host: string): string => host.replace(/^\[|\]$/g, '');

/** Finds a pod by address, by name, or by the first label of a DNS name. */
export function podOf(host: string, pods: readonly LoggerPod[]): LoggerPod | null {
  const bare = bareHost(host);
  const [label] = bare.split('.');
  return pods.find(({ ip, name }) => ip === bare || name === bare || name === label) ?? null;
}
