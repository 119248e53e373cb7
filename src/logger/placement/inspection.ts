// Finds out, on request, whether any one node may be lost. The warnings cannot answer that: they are seconds old, and keep quiet during a
// restart. Any logger can inspect, so that causes are also named while none leads.
import type { V1Pod } from '@kubernetes/client-node';
import type { CriticalNode, Risk } from '../../common/contract/index.ts';
import { messageOf } from '../../common/errors.ts';
import type { Election } from '../../consensus/consul/index.ts';
import { crowdingText } from '../health/checks.ts';
import type { Component } from './history.ts';
import { consulRisks, loggerRisks, type Membership, quorumRisks } from './risks.ts';
import { type PlacedPod, placedPodOf } from './spread.ts';

const MAJORITY_ON_ONE_NODE = 'docs/how-to/runbooks/majority-on-one-node.md';
const API_SERVER = 'docs/how-to/runbooks/label-mismatch.md';

type Consul = Pick<Election, 'servers' | 'reachable'>;

export interface InspectionParts {
  readonly consul: Consul;
  /** True if `pods` knows Consul's servers. */
  readonly ownsConsul: boolean;
  readonly pods: (component: Component) => Promise<readonly V1Pod[]>;
  readonly membership: () => Membership;
  readonly lostSpread: (component: Component, pods: readonly PlacedPod[]) => readonly CriticalNode[];
  /** Milliseconds since 1970. */
  readonly wallMs: () => number;
}

/** The addresses of somebody else's Consul may be agents or spare ones, so they are asked only to explain a failure. */
export const inspectForeignConsul = async (consul: Consul): Promise<Risk[]> =>
  consul.reachable().reachable ? [] : quorumRisks(await consul.servers());

/** `absences` are about members that are missing, and `crowding` about members that share a node. Never rejects. */
export async function inspect(parts: InspectionParts): Promise<{ absences: Risk[]; crowding: Risk[] }> {
  const { consul, ownsConsul, pods, membership, lostSpread, wallMs } = parts;
  const [listed, views, foreign] = await Promise.all([
    Promise.all([pods('logger'), pods('consul')]).catch(messageOf),
    ownsConsul ? consul.servers() : [],
    ownsConsul ? [] : inspectForeignConsul(consul),
  ]);
  if (typeof listed === 'string') {
    const unknown = { message: `the state of the pods is unknown: ${listed}`, runbook: API_SERVER };
    return { absences: [...foreign, ...quorumRisks(views), unknown], crowding: [] };
  }
  const [loggers, servers] = listed;
  const message = crowdingText([
    ...lostSpread('logger', loggers.map(placedPodOf)),
    ...lostSpread('consul', servers.map(placedPodOf)),
  ]);
  return {
    absences: [
      ...foreign,
      ...consulRisks(servers, views, wallMs()),
      ...loggerRisks(loggers, membership(), wallMs()),
    ],
    crowding: message === null ? [] : [{ message, runbook: MAJORITY_ON_ONE_NODE }],
  };
}

/**
 * Bounds the load that callers can put on Consul and the API server: runs do not overlap, and `pause` lies between them. Each caller gets the
 * result of a run that began after its call, and shares it with all others that waited.
 */
export function sharedRuns<T>(run: () => Promise<T>, pause: () => Promise<void>): () => Promise<T> {
  let free = Promise.resolve();
  let next: Promise<T> | null = null;
  return () => {
    if (next !== null) return next;
    next = free.then(() => {
      next = null;
      return run();
    });
    free = next.then(pause, pause);
    return next;
  };
}
