// What is true of the loggers and of Consul's servers, beside what Kubernetes believes.
import { apiCall } from '../support/kube-proxy.ts';
import type { Stack } from '../support/kube-stack.ts';
import type { Component } from './sequence.ts';

export const MAJORITY = 2;

export interface Member {
  readonly name: string;
  readonly uid: string;
  /** Empty while the pod is not scheduled. */
  readonly node: string;
  /** Its pod is on a node with power and a network, and is not being deleted. It may be starting or stalled. */
  readonly runs: boolean;
  /** It runs, and has its old volume or has become a member with its new one. */
  readonly counts: boolean;
  /** It has a new volume, and did not answer whether it is a member. */
  readonly isUnknown: boolean;
  /** In Kubernetes' view. */
  readonly isReady: boolean;
  readonly isPending: boolean;
}

export const hasMajority = (members: readonly Member[]): boolean =>
  members.filter(({ counts }) => counts).length >= MAJORITY;

export class Members {
  readonly poweredOff = new Set<string>();
  readonly disconnected = new Set<string>();
  readonly #stack: Stack;
  /** By name, the former identity and the last pod of each volume whose replacement is not a member yet. */
  readonly #replaced = new Map<string, { identity?: string; podUid: string }>();

  constructor(stack: Stack) {
    this.#stack = stack;
  }

  isReachable(node: string): boolean {
    return !this.poweredOff.has(node) && !this.disconnected.has(node);
  }

  async list(component: Component): Promise<Member[]> {
    const pods = await this.#stack.namespace.pods(`app.kubernetes.io/component=${component}`);
    const members = pods.map(({ metadata: { name, uid, deletionTimestamp }, spec, status }) => ({
      name,
      uid,
      node: spec.nodeName ?? '',
      runs: Boolean(spec.nodeName) && this.isReachable(spec.nodeName) && !deletionTimestamp,
      isReady:
        !deletionTimestamp && status.conditions?.find(({ type }) => type === 'Ready')?.status === 'True',
      isPending: status.phase === 'Pending',
    }));
    const unknown = new Set<string>();
    for (const { name, runs, isReady } of members) {
      if (!this.#replaced.has(name) || !runs || !isReady) continue;
      const identity = await this.#identity(component, name).catch(() => null);
      if (identity === null) unknown.add(name);
      if (identity && identity !== this.#replaced.get(name)?.identity) this.#replaced.delete(name);
    }
    return members.map((one) => {
      const replaced = this.#replaced.get(one.name);
      return {
        ...one,
        isUnknown: unknown.has(one.name),
        counts: one.runs && (!replaced || replaced.podUid === one.uid),
      };
    });
  }

  /** Call this before the pod's volume is deleted. `peer` is another member that runs. */
  async losesVolume(component: Component, { name, uid }: Member, peer: string): Promise<void> {
    this.#replaced.set(name, { identity: await this.#identity(component, name, peer), podUid: uid });
  }

  /** The identity under which the pod votes, as `peer` knows it. */
  async #identity(component: Component, name: string, peer = name): Promise<string | undefined> {
    if (component === 'logger')
      return (await this.#stack.status(peer)).members.find(({ id }) => id === name)?.uid;
    const { Servers } = JSON.parse(await this.#stack.askConsul('/v1/operator/raft/configuration', peer));
    return Servers.find(({ Node, Voter }) => Node === name && Voter)?.ID;
  }

  /** Asks the API server without evicting the pod. */
  async mayEvict(name: string): Promise<boolean> {
    const path = `/api/v1/namespaces/${this.#stack.namespace.name}/pods/${name}/eviction?dryRun=All`;
    try {
      await apiCall('POST', path, { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } });
      return true;
    } catch (error) {
      if (/: (404|409|429): /.test(error.message)) return false;
      throw error;
    }
  }

  /** Ties the pod's volume to its node. */
  async makeVolumeLocal({ name, node }: Member): Promise<void> {
    const claims = `/api/v1/namespaces/${this.#stack.namespace.name}/persistentvolumeclaims`;
    const { spec } = JSON.parse(await apiCall('GET', `${claims}/data-${name}`));
    const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }];
    await apiCall('PATCH', `/api/v1/persistentvolumes/${spec.volumeName}`, {
      spec: { nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } } },
    });
  }
}
