// Selects pods as kubectl and stern do, by -n and a word such as deploy/checkout, and adds that to the query.

/** By kubectl's names. */
const KINDS: readonly (readonly [names: RegExp, kind: string])[] = [
  [/^(deploy|deployments?)$/, 'Deployment'],
  [/^(sts|statefulsets?)$/, 'StatefulSet'],
  [/^(ds|daemonsets?)$/, 'DaemonSet'],
  [/^(cj|cronjobs?)$/, 'CronJob'],
];
/** `kubectl get -o name` adds the API group. */
const RESOURCE = /^([a-z]+)(?:\.apps|\.batch)?\/([a-z\d](?:[a-z\d.-]{0,251}[a-z\d])?)$/;

function termsFor(word: string): string | null {
  const [, resource = '', name] = RESOURCE.exec(word) ?? [];
  if (/^(po|pods?)$/.test(resource)) return `pod:="${name}"`;
  // The workload of a CronJob's pod is the CronJob, so its Job shows only in the pod's name.
  if (/^jobs?$/.test(resource))
    return `workload:="${name}" workload_kind:="Job" OR workload_kind:="CronJob" pod:=${name}-?????`;
  const kind = KINDS.find(([names]) => names.test(resource))?.[1];
  return kind === undefined ? null : `workload:="${name}" workload_kind:="${kind}"`;
}

export interface PodQuery {
  readonly query: string;
  readonly typed: { readonly text: string; readonly at: number };
  readonly selectsPods: boolean;
}

export function podQueryOf(operands: readonly string[], namespace: string | null): PodQuery {
  const [word = '', next = ''] = operands;
  // Before an operator the word is a term. Without a namespace, so it is in `a b OR c`, as in 0.4.0.
  const isOperand =
    /^(AND|OR|and|or|&&|\|\|)(\s|$)/.test(next) ||
    (namespace === null && operands.some((one) => /^(OR|or|\|\|)$/.test(one)));
  const workload = isOperand ? null : termsFor(word);
  const text = operands.slice(workload === null ? 0 : 1).join(' ');
  // Without a namespace the word was a valid query in 0.4.0, so it still finds the lines that contain it.
  const asText = namespace === null ? ` OR "${word}"` : '';
  const filters = [
    ...(workload === null ? [] : [`(${workload}${asText})`]),
    ...(namespace === null ? [] : [`namespace:="${namespace}"`]),
  ];
  if (filters.length === 0) return { query: text, typed: { text, at: 0 }, selectsPods: false };
  const isEmpty = text.trim() === '';
  return {
    query: [...(isEmpty ? [] : [`(${text})`]), ...filters].join(' AND '),
    typed: isEmpty ? { text: '', at: 0 } : { text, at: 1 },
    selectsPods: true,
  };
}
