// The APIs that are served, by Kafka's names, each with all versions of Kafka 4.x. A test compares every field with Kafka's
// own definitions. Names of fields are Kafka's too, with a small first letter.
import type { Decoded, Encodable } from './fields.ts';
import { CLUSTER_APIS } from './schema-cluster.ts';
import { GROUP_APIS } from './schema-groups.ts';
import { LOG_APIS } from './schema-log.ts';
import { TOPIC_APIS } from './schema-topics.ts';

export const APIS = { ...LOG_APIS, ...CLUSTER_APIS, ...TOPIC_APIS, ...GROUP_APIS };

export type ApiName = keyof typeof APIS;

const NAMES = new Map(Object.entries(APIS).map(([name, { key }]) => [key, name as ApiName]));
export const apiNameOf = (key: number): ApiName | null => NAMES.get(key) ?? null;

/** A request as it is decoded. A field that does not exist in its version has its default value. */
export type RequestOf<Name extends ApiName> = Decoded<(typeof APIS)[Name]['request']>;
/** A response to encode, for any version: fields that the version of the request does not have are left out. */
export type ResponseOf<Name extends ApiName> = Encodable<(typeof APIS)[Name]['response']>;
