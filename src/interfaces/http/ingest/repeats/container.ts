// Tells the runs of containers apart, alike in a request and in the log.
import { crc32 } from 'node:zlib';

/** Returns a resource's attribute as JSON, which is `null` for a missing one. */
type Attributes = (name: string) => string;

const NAMES = [
  'k8s.namespace.name',
  'k8s.pod.name',
  'k8s.pod.uid',
  'k8s.container.name',
  'k8s.container.restart_count',
];

/** Stands for one run of one container. It differs for each pod of that name, and after each restart. Resources that name no container share one. */
export const containerCrcOf = (attributes: Attributes): number => crc32(NAMES.map(attributes).join());

/** For the entries of Loki's API. */
export const NO_CONTAINER = 0;
