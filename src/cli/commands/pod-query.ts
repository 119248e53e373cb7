// Selects pods as kubectl and stern do, by -n, -l and words such as deploy/checkout, and adds that to the query.
import { CliError } from '../failures.ts';

/** By kubectl's names. */
const KINDS: readonly (readonly [names: RegExp, kind: string])[] = [
  [/^(deploy|deployments?)$/, 'Deployment'],
  [/^(sts|statefulsets?)$/, 'StatefulSet'],
  [/^(ds|daemonsets?)$/, 'DaemonSet'],
  [/^(cj|cronjobs?)$/, 'CronJob'],
];
/** `kubectl get -o name` adds the API group. */
const RESOURCE = /^([a-z]+)(?:\.apps|\.batch)?\/([a-z\d](?:[a-z\d.-]{0,251}[a-z\d])?)$/;
const OPERATOR = /^(AND|OR|and|or|&&|\|\|)(\s|$)/;
const ENDS_WITH_OPERATOR = /(^|\s)(AND|OR|NOT|and|or|not|&&|\|\|)$/;

function termsFor(word: string): string | null {
  const [, resource = '', name] = RESOURCE.exec(word) ?? [];
  if (/^(po|pods?)$/.test(resource)) return `pod:="${name}"`;
  // The workload of a CronJob's pod is the CronJob, so its Job shows only in the pod's name.
  if (/^jobs?$/.test(resource))
    return `workload:="${name}" workload_kind:="Job" OR workload_kind:="CronJob" pod:=${name}-?????`;
  const kind = KINDS.find(([names]) => names.test(resource))?.[1];
  return kind === undefined ? null : `workload:="${name}" workload_kind:="${kind}"`;
}

/** With the spellings that dlog search takes for text. */
function kubectlTermsFor(given: string): string | null {
  const word = given.replace(/^(\w+)(?:\.v1)?(?:\.apps|\.batch|\.)?(?=\/)/, (_, kind) => kind.toLowerCase());
  const [, resource = '', name] = RESOURCE.exec(word) ?? [];
  if (/^(svc|services?)$/.test(resource))
    throw new CliError(
      'usage',
      `${given} cannot select log lines, because they do not record the Services of their pods`,
      {
        hint: `give its selector with -l: kubectl get ${given} -o wide shows it`,
      },
    );
  return /^(r[sc]|replicasets?|replicationcontrollers?)$/.test(resource)
    ? `pod:=${name}-?????`
    : termsFor(word);
}

export const termsForBareName = (name: string): string => `pod:="${name}" OR workload:="${name}"`;

/** stern's --exclude-container and --exclude-pod. A slash or a last backslash would end the query's expression at another place. */
export function excluding(field: 'container' | 'pod', flag: string, expression: string): string {
  if (!/^(?:[^/\\]|\\.)+$/.test(expression))
    throw new CliError(
      'usage',
      `${flag} has ${JSON.stringify(expression)}: expected a regular expression for ${field} names`,
    );
  // stern's expression matches a part of a name, but a query's must match all of a container's name.
  const closed = /(?<!\\)\\Q(?!.*\\E)/.test(expression) ? `${expression}\\E` : expression;
  return `NOT ${field}:/${field === 'pod' ? expression : `.*(?:${closed}).*`}/`;
}

/** A name is that of a pod or of a workload. stern takes an expression, such as `.` or `^web-`. */
function termsForName(word: string): string | null {
  if (/^[a-z\d]([a-z\d.-]*[a-z\d])?$/.test(word)) return termsForBareName(word);
  return /^[a-z\d.^([][a-z\d.*+?^$|()[\]\\-]*$/.test(word) ? `pod:/${word}/` : null;
}

export interface PodQuery {
  readonly query: string;
  readonly typed: { readonly text: string; readonly at: number };
  readonly selectsPods: boolean;
}

const anyOf = (terms: readonly string[]): string[] => (terms.length > 0 ? [`(${terms.join(' OR ')})`] : []);
export const oneOf = (field: string, values: readonly string[]): string[] =>
  anyOf(values.map((value) => `${field}:="${value}"`));

function joined(words: readonly string[], filters: readonly string[]): PodQuery {
  const text = words.join(' ');
  if (filters.length === 0) return { query: text, typed: { text, at: 0 }, selectsPods: false };
  const isEmpty = text.trim() === '';
  return {
    query: [...(isEmpty ? [] : [`(${text})`]), ...filters].join(' AND '),
    typed: isEmpty ? { text: '', at: 0 } : { text, at: 1 },
    selectsPods: true,
  };
}

/** Limits a query to the lines of these Kubernetes clusters, if there are any. */
export function inClusters(given: PodQuery, clusters: readonly string[] = []): PodQuery {
  const terms = oneOf('cluster', clusters);
  if (terms.length === 0) return given;
  if (!given.selectsPods) return joined([given.query], terms);
  return { ...given, query: [given.query, ...terms].filter(Boolean).join(' AND ') };
}

/** The query lies between the workloads at the start and at the end. Beside an operator, such a word is a term. */
function split(operands: readonly string[], termsOf: (word: string, at: number) => string | null) {
  const terms = operands.map((word, at) =>
    OPERATOR.test(operands[at + 1] ?? '') || ENDS_WITH_OPERATOR.test(operands[at - 1] ?? '')
      ? null
      : termsOf(word, at),
  );
  const [from, to] = [terms.indexOf(null), terms.lastIndexOf(null) + 1];
  const selected = terms.flatMap((one, at) => (one === null || (at > from && at < to) ? [] : [one]));
  return { selected, words: operands.slice(from, to) };
}

export function podQueryOf(operands: readonly string[], namespaces: readonly string[]): PodQuery {
  // Without a namespace, a workload is a term in `a b OR c`.
  if (namespaces.length === 0 && operands.some((one) => /^(OR|or|\|\|)$/.test(one)))
    return joined(operands, []);
  // Without a namespace or after the query, the word may be meant as text, so it also finds the lines that contain it.
  const isAlsoText = namespaces.length === 0 || termsFor(operands[0] ?? '') === null;
  const { selected, words } = split(operands, (word) => {
    const terms = termsFor(word);
    return terms && isAlsoText ? `${terms} OR "${word}"` : terms;
  });
  return joined(words, [...anyOf(selected), ...oneOf('namespace', namespaces)]);
}

/** For dlog logs, whose first word may also be a name. */
export function kubectlQueryOf(operands: readonly string[], filters: readonly string[]): PodQuery {
  const { selected, words } = split(
    operands,
    (word, at) => kubectlTermsFor(word) ?? (at === 0 ? termsForName(word) : null),
  );
  return { ...joined(words, [...anyOf(selected), ...filters]), selectsPods: true };
}

const LABEL = String.raw`[a-zA-Z\d][\w.-]*`;
const KEY = `(?:${LABEL}/)?${LABEL}`;
const PRESENCE = new RegExp(`^(!)? *(${KEY})$`);
const COMPARISON = new RegExp(`^(${KEY}) *(==?|!=|[<>]) *(${LABEL})$`);
const SET = new RegExp(String.raw`^(${KEY}) +(in|notin) *\( *(${LABEL}(?: *, *${LABEL})*) *\)$`);

/** Translates Kubernetes' label selector. As there, a pod without the label satisfies != and notin. */
export const labelTermsOf = (selector: string): string[] =>
  selector.split(/,(?![^(]*\))/).map((requirement) => {
    const text = requirement.trim();
    const [, absent, present] = PRESENCE.exec(text) ?? [];
    if (present) return `${absent ? 'NOT ' : ''}k8s.pod.label.${present}:*`;
    const [, key, operator, values] = COMPARISON.exec(text) ?? SET.exec(text) ?? [];
    if (values === undefined)
      throw new CliError('usage', `-l has ${JSON.stringify(text)}`, {
        hint: "write requirements such as 'app=web,tier!=db,env in (a,b),canary,!legacy'; empty values are not stored",
      });
    const field = `k8s.pod.label.${key}`;
    if (operator === '<' || operator === '>') return `${field}:${operator}${values}`;
    return `${operator === '!=' || operator === 'notin' ? 'NOT ' : ''}${oneOf(field, values.split(/ *, */))}`;
  });
