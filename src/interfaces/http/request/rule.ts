// Who may call a route. Each operation declares one rule: its roles, and a function that names the topics of a request. access.ts has
// only those topics reviewed, and gives the handler the same result.
import type { FastifyRequest } from 'fastify';
import { PODS_TOPIC } from '../../../common/contract/rbac.ts';
import { TOPIC_NAME } from '../../../common/lib/text.ts';
import { type AccessRole, ALL_TOPICS, type Need } from '../../../common/security/index.ts';

export interface Rule {
  /** A token needs one of these, the usual one first. Empty if no token is needed. */
  readonly roles: readonly AccessRole[];
  /** Must not throw: the handler checks the parameters. */
  readonly topics: (request: FastifyRequest, defaultTopic: string) => Target;
  /** The route accepts the tokens of remote clusters, so its handler must enforce their cluster. */
  readonly takesRemote?: true;
}

/** It may have `roles` too, if its patterns select for more than the rule's. */
export interface Target extends Omit<Need, 'roles'> {
  /** Gives `admits`. It is called once Kubernetes has accepted the token. */
  readonly parse?: () => Promise<Need['admits']>;
  /** The request itself mentions none of these topics. */
  readonly isImplied?: true;
  /** The only topic of the request if its caller reads no pod logs. See default-scope.ts. */
  readonly fallback?: string;
}

export const named = (...names: string[]): Target => ({ names, patterns: [] });

/** Of names and prefixes. A prefix selects any number of topics. */
export const TOPICS_MAX = 512;

/** Names, of which the caller needs each, and prefixes with `*`. Of a longer list, only enough remains for the handler to refuse it. */
export function listed(given: readonly string[]): Target {
  const kept = [...new Set(given)].slice(0, TOPICS_MAX + 1);
  const isName = (one: string): boolean => TOPIC_NAME.test(one);
  return { names: kept.filter(isName), patterns: kept.filter((one) => !isName(one)) };
}

/** The topic in the path, or else the default one. */
export const inPath: Rule['topics'] = ({ params }, defaultTopic) =>
  named((params as { readonly topic?: string }).topic ?? defaultTopic);

/** The handler leaves out what the caller may not see. */
export const eachTopic = (): Target => ({ names: [], patterns: [ALL_TOPICS], isImplied: true });

/** Any topic is enough to look at the cluster, as its clients must. These two decide how much the answer shows. */
export const anyTopic: Rule['topics'] = (_, topic) => ({ ...eachTopic(), patterns: [PODS_TOPIC, topic] });

/** Needs a token without limits. */
const WHOLE_CLUSTER: Target = { ...named(ALL_TOPICS), isImplied: true };

export const OPEN: Rule = { roles: [], topics: () => named() };
export const OPERATE_CLUSTER: Rule = { roles: ['operate'], topics: () => WHOLE_CLUSTER };
