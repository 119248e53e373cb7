// Decides which traffic the chart's rendered NetworkPolicies allow. It implements the part of the API that
// the chart uses: podSelector, namespaceSelector, ports by number, and ipBlock. As in Kubernetes, a pod is
// open in each direction for which no policy selects it.
import assert from 'node:assert/strict';
import type { Manifest } from './tools.ts';

type Labels = Readonly<Record<string, string>>;

export interface Endpoint {
  /** The pod's labels; null for an address outside the cluster. */
  readonly pod: Labels | null;
  readonly namespace: string;
  readonly namespaceLabels?: Labels;
  readonly address?: string;
}

interface Selector {
  readonly matchLabels?: Labels;
  readonly matchExpressions?: readonly {
    readonly key: string;
    readonly operator: string;
    readonly values: readonly string[];
  }[];
}
interface Peer {
  readonly podSelector?: Selector;
  readonly namespaceSelector?: Selector;
  readonly ipBlock?: { readonly cidr: string };
}
interface Rule {
  readonly from?: readonly Peer[];
  readonly to?: readonly Peer[];
  readonly ports?: readonly { readonly port: number; readonly protocol?: string }[];
}
interface Policy {
  readonly podSelector: Selector;
  readonly policyTypes: readonly string[];
  readonly ingress?: readonly Rule[];
  readonly egress?: readonly Rule[];
}

export interface Traffic {
  readonly from: Endpoint;
  readonly to: Endpoint;
  readonly port: number;
  readonly protocol?: 'TCP' | 'UDP';
}

/** Whether the policies allow a connection at both ends. Those that name no namespace are in `namespace`. */
export function allows(objects: readonly Manifest[], namespace: string, traffic: Traffic): boolean {
  const policiesAt = (end: Endpoint): Policy[] =>
    objects
      .filter(
        ({ kind, metadata }) =>
          kind === 'NetworkPolicy' && (metadata.namespace ?? namespace) === end.namespace,
      )
      .map(({ spec }) => spec as unknown as Policy);
  const { from, to } = traffic;
  return (
    passes(
      policiesAt(from),
      'Egress',
      from,
      (rule) => hits(rule.to, to, from.namespace) && opens(rule, traffic),
    ) &&
    passes(
      policiesAt(to),
      'Ingress',
      to,
      (rule) => hits(rule.from, from, to.namespace) && opens(rule, traffic),
    )
  );
}

function passes(
  policies: readonly Policy[],
  type: 'Egress' | 'Ingress',
  { pod }: Endpoint,
  lets: (rule: Rule) => boolean,
): boolean {
  if (pod === null) return true;
  const own = policies.filter(
    ({ podSelector, policyTypes }) => policyTypes.includes(type) && selects(podSelector, pod),
  );
  if (own.length === 0) return true;
  return own.some(({ ingress = [], egress = [] }) => (type === 'Ingress' ? ingress : egress).some(lets));
}

/** A rule without peers matches every peer. */
function hits(
  peers: readonly Peer[] | undefined,
  { pod, namespace, namespaceLabels = {}, address = '' }: Endpoint,
  home: string,
): boolean {
  if (peers === undefined) return true;
  return peers.some(({ podSelector, namespaceSelector, ipBlock }) => {
    if (ipBlock) {
      assert.match(ipBlock.cidr, /\/(32|128)$/, 'this helper knows single addresses alone');
      return ipBlock.cidr.split('/')[0] === address;
    }
    if (pod === null) return false;
    const there = namespaceSelector ? selects(namespaceSelector, namespaceLabels) : namespace === home;
    return there && (podSelector === undefined || selects(podSelector, pod));
  });
}

const opens = ({ ports }: Rule, { port, protocol = 'TCP' }: Traffic): boolean =>
  ports === undefined || ports.some((one) => one.port === port && (one.protocol ?? 'TCP') === protocol);

function selects({ matchLabels = {}, matchExpressions = [] }: Selector, labels: Labels): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      assert.equal(operator, 'In', 'this helper knows no other operator');
      return values.includes(labels[key] ?? '');
    })
  );
}
