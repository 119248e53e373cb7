// Connects the client to the loggers of a release through the Kubernetes API server. The client uses the names and addresses that
// loggers have inside the cluster, and each connection is forwarded to that pod. Redirects and failovers therefore work from
// outside the cluster too.
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import type { KubeConfig, V1Pod } from '@kubernetes/client-node';
import { ApiClient, ApiServerError } from '../../kubernetes/index.ts';
import { CliError } from '../failures.ts';
import { ForwardRefused, forward } from './forwarded-stream.ts';
import { configure, loadDefault, useProxy } from './kubeconfig.ts';
import { LOGIN_ANNOTATION, logIn } from './login.ts';

const CALL_TIMEOUT_MS = 10_000;
/** Another pod may have taken over an address, so it is looked up for each connection, at most this often. */
const LOOKUP_EVERY_MS = 500;
const FORBIDDEN: readonly number[] = [401, 403];

export class KubeLoggers {
  readonly #api: ApiClient;
  readonly #ended = new AbortController();
  #pods: readonly LoggerPod[] = [];
  #listedMs = Number.NEGATIVE_INFINITY;
  #listing: Promise<void> | null = null;
  /** The client option `token`, after `logIn`; null if the loggers do not ask Kubernetes. */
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
    load: (kubeConfig: KubeConfig) => void = loadDefault,
    environment: NodeJS.ProcessEnv = process.env,
  ): Promise<KubeLoggers> {
    const api = new ApiClient({
      namespace: options.namespace ?? null,
      podSelector: selectorOf(options),
      callTimeoutMs: CALL_TIMEOUT_MS,
      load(kubeConfig) {
        configure(kubeConfig, options.context, load);
        useProxy(kubeConfig, environment);
      },
    });
    const loggers = new KubeLoggers(api);
    const { kubeConfig, namespace } = await api.loaded();
    try {
      await loggers.#list(signal);
      checkPods(
        loggers.#pods,
        options,
        `namespace ${namespace} of context ${kubeConfig.getCurrentContext()}`,
      );
    } catch (error) {
      await loggers.close();
      throw error;
    }
    return loggers;
  }

  /** Rejects as `open`, and is closed then. */
  async logIn(signal: AbortSignal): Promise<void> {
    const account = this.#pods.find(({ loginAccount }) => loginAccount)?.loginAccount;
    try {
      if (account) this.token = await logIn(this.#api, account, signal, this.#ended.signal);
    } catch (error) {
      await this.close();
      throw error;
    }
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
    if (pod === null) throw new Error(`no logger's pod in namespace ${namespace} has the address ${host}`);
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
    return this.#listing;
  }

  async #list(signal: AbortSignal): Promise<void> {
    try {
      this.#pods = loggerPods(await this.#api.listPods(signal));
      this.#listedMs = performance.now();
    } catch (error) {
      if (!(error instanceof ApiServerError)) throw error;
      const code = error.status === null ? 'kube-unreachable' : 'kube-refused';
      throw new CliError(code, error.message, { cause: error });
    }
  }
}

export interface KubeOptions {
  readonly namespace?: string;
  readonly context?: string;
  readonly release?: string;
  /** A label selector instead of the chart's labels. */
  readonly selector?: string;
}

export interface LoggerPod {
  readonly name: string;
  /** Null until the pod has an address. */
  readonly ip: string | null;
  readonly release: string | null;
  readonly loginAccount?: string | undefined;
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
