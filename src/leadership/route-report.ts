// What a logger reports to the others about the leader Service: whether it could be routed to, and the pods as it has last read them.
import type { Pod } from '../common/kubernetes/index.ts';
import { type FieldsOf, flag, listOf, nullable, object, text, whole } from '../common/lib/shapes.ts';

/** A selector that matches more pods is wrong, and a report must stay small. */
export const REPORTED_PODS_MAX = 32;

/** The part of a pod that decides whether the Service routes to it. */
export type PodState = Pick<Pod, 'name' | 'role' | 'isReady' | 'isTerminating'>;

export interface PodsRead {
  readonly pods: readonly PodState[];
  /** When the read began, in this logger's monotonic milliseconds. */
  readonly atMs: number;
}

export interface RouteReport {
  readonly logger: string;
  readonly podName: string;
  /** By what only the sender knows: it is ready, its kubelet probes it, and its calls to the API server succeed. */
  readonly isRoutable: boolean;
  /** The API server refused the sender the leader's label when it last led. */
  readonly wasRefused: boolean;
  /** For a leader that cannot read the pods itself. */
  readonly read: { readonly pods: readonly PodState[]; readonly ageMs: number } | null;
}

export interface ReceivedRouteReport extends RouteReport {
  readonly receivedMs: number;
}

const POD: FieldsOf<PodState> = {
  name: text,
  role: nullable((value) => typeof value === 'string'),
  isReady: flag,
  isTerminating: flag,
};
const REPORT: FieldsOf<RouteReport> = {
  logger: text,
  podName: text,
  isRoutable: flag,
  wasRefused: flag,
  read: nullable(object({ pods: listOf(object(POD), REPORTED_PODS_MAX), ageMs: whole })),
};

export const isRouteReport = object(REPORT) as (value: unknown) => value is RouteReport;
