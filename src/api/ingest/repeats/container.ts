// Tells the runs of containers apart, alike in a request and in the log.
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';

/** Two hashes of one run of one container. They differ for each pod of that name, and after each restart. */
export interface Container {
  readonly run: string;
  readonly crc: number;
}

/** Returns a resource's attribute as JSON, which is `null` for a missing one. */
type Attributes = (name: string) => string;

const NAMES = [
  'k8s.namespace.name',
  'k8s.pod.name',
  'k8s.pod.uid',
  'k8s.container.name',
  'k8s.container.restart_count',
];

const nameOf = (attributes: Attributes): string => NAMES.map(attributes).join();

export const containerCrcOf = (attributes: Attributes): number => crc32(nameOf(attributes));

export const containerOf = (attributes: Attributes): Container => ({
  run: hash('sha256', nameOf(attributes), 'base64'),
  crc: containerCrcOf(attributes),
});
