// Decides by the configuration whether there is a pod to label, and builds the parts that need the Kubernetes API.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ConfigError, type LoggerConfig } from '../config.ts';
import { ApiClient, type KubernetesCall } from './client.ts';
import { noWantedMembers, StatefulSetMembers, type WantedMembers } from './wanted-members.ts';

export interface Kubernetes {
  readonly enabled: boolean;
  /** Whether the last call to the API server was answered; null before the first. */
  readonly reachable: boolean | null;
  /** Null unless enabled. */
  readonly api: ApiClient | null;
  readonly wantedMembers: WantedMembers;
  stop(): Promise<void>;
}

export interface KubernetesHooks {
  /** Called for every call to the API server that this logger did not cancel itself. */
  onCall(call: KubernetesCall): void;
  /** The StatefulSet cannot be read; null when it can be read again. */
  onMembersError(error: string | null): void;
}

export type KubernetesConfig = Pick<
  LoggerConfig,
  'kubernetes' | 'podName' | 'namespace' | 'podSelector' | 'statefulSet' | 'labelResyncMs'
>;

/** Replaced in tests. */
export interface PodEnvironment {
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly serviceAccountDir: string;
}

const ownPod: PodEnvironment = {
  variables: process.env,
  serviceAccountDir: '/var/run/secrets/kubernetes.io/serviceaccount',
};

/** Throws ConfigError with all problems if labels are wanted but settings are missing. Makes no call yet. */
export function createKubernetes(
  config: KubernetesConfig,
  hooks: KubernetesHooks,
  environment: PodEnvironment = ownPod,
): Kubernetes {
  const { kubernetes: mode, podName, statefulSet, labelResyncMs: resyncMs } = config;
  const hasServiceAccount = existsSync(join(environment.serviceAccountDir, 'token'));
  if (mode === 'off' || (mode === 'auto' && !(hasServiceAccount && podName !== '')))
    return {
      enabled: false,
      reachable: null,
      api: null,
      wantedMembers: noWantedMembers,
      async stop() {},
    };
  const namespace = config.namespace || readNamespace(environment);
  const problems = problemsOf({ ...config, namespace }, environment, hasServiceAccount);
  if (problems.length > 0) throw new ConfigError(problems);

  let reachable: boolean | null = null;
  const api = new ApiClient({
    namespace,
    podSelector: config.podSelector,
    statefulSet,
    onCall(call) {
      reachable = call.result !== 'error';
      hooks.onCall(call);
    },
    load: (kubeConfig) => kubeConfig.loadFromCluster(),
  });
  const onError = hooks.onMembersError;
  const wantedMembers =
    statefulSet === '' ? noWantedMembers : new StatefulSetMembers({ api, statefulSet, resyncMs, onError });
  return {
    enabled: true,
    get reachable() {
      return reachable;
    },
    api,
    wantedMembers,
    async stop() {
      await wantedMembers.stop();
      await api.close();
    },
  };
}

function problemsOf(
  { kubernetes, podName, podSelector, namespace }: KubernetesConfig,
  { variables, serviceAccountDir }: PodEnvironment,
  hasServiceAccount: boolean,
): string[] {
  const settings: (readonly [variable: string, value: string | undefined, takes: string])[] = [
    ['KUBERNETES_SERVICE_HOST', variables.KUBERNETES_SERVICE_HOST, 'the address of the API server'],
    ['DLOG_POD_NAME', podName, 'the name of this pod'],
    // Without a selector, every pod of the namespace would be labelled.
    ['DLOG_POD_SELECTOR', podSelector, 'a label selector for all loggers'],
    ['DLOG_POD_NAMESPACE', namespace, 'the namespace of this pod'],
  ];
  const missing = settings
    .filter(([, value]) => !value)
    .map(([variable, , takes]) => `${variable} is not set: DLOG_KUBERNETES=${kubernetes} needs ${takes}`);
  if (hasServiceAccount) return missing;
  return [`DLOG_KUBERNETES is "on", but ${serviceAccountDir} has no service account token`, ...missing];
}

function readNamespace({ serviceAccountDir }: PodEnvironment): string {
  const file = join(serviceAccountDir, 'namespace');
  return existsSync(file) ? readFileSync(file, 'utf8').trim() : '';
}
