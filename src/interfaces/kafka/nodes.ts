// How Kafka's clients see the loggers: as nodes with a number, a host and a port. Clients inside and outside
// of the cluster reach them at different addresses, so there may be two listeners. Each returns addresses of
// its own kind.
import { createHash } from 'node:crypto';
import { type KafkaAddresses, parseHostPort } from '../../common/lib/addresses.ts';
import type { KafkaNode } from './types.ts';

export type Side = keyof KafkaAddresses;

export interface KafkaPeer {
  readonly id: string;
  /** Null if it does not serve Kafka's clients, or has been down since before this logger started. */
  readonly addresses: KafkaAddresses | null;
  readonly isUp: boolean;
  readonly end: number | null;
}

const ORDINAL = /-(\d{1,9})$/;

/** The ordinal of a StatefulSet's pod, and a number made from the id of any other logger. */
export function nodeIdOf(id: string): number {
  const ordinal = ORDINAL.exec(id)?.[1];
  if (ordinal !== undefined) return Number(ordinal);
  return createHash('sha256').update(id).digest().readInt32BE(0) & 0x7fffffff;
}

/** Puts the ordinal of `id` into an address such as `logs-{ordinal}.example.com:9094`. */
export const addressFrom = (template: string, id: string): string =>
  template.replaceAll('{ordinal}', String(nodeIdOf(id)));

export function nodesOf(peers: readonly KafkaPeer[], side: Side): KafkaNode[] {
  return peers.flatMap(({ id, addresses, isUp, end }) => {
    const address = parseHostPort(addresses?.[side] ?? '');
    return address === null ? [] : [{ id: nodeIdOf(id), ...address, isUp, end }];
  });
}

/**
 * The same on every logger and after restarts, because clients treat a topic with another id as a new one.
 */
export const topicIdOf = (cluster: string, topic: string): string =>
  createHash('sha256').update(`${cluster}\0${topic}`).digest().subarray(0, 16).toString('base64url');
