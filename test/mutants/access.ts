// Faults that show one namespace's lines to another team, show hidden lines, or let a removed right live on.
import { mutantsOf, unit } from './faults.ts';

const RIGHTS = 'src/common/security/rights.ts';
const IDENTIFY = 'src/common/security/identify.ts';
const WALK = 'src/pod-logs/search/scan/walk.ts';
const PLAN = 'src/pod-logs/search/scan/block-plan.ts';
const SINCE = 'src/common/batch/since.ts';
const LIVING = 'src/common/security/living-topics.ts';
const LOGQL = 'src/pod-logs/search/logql/namespaces.ts';
const QUERY = 'src/pod-logs/search/query/namespaces.ts';
const LEASE = 'src/common/security/lease.ts';
const LIMITED = 'src/storage/operations/limited-partition.ts';
const reviews = unit('common/security/reviews');
const living = unit('common/security/living-topics');
const namespaces = unit('pod-logs/search/namespaces');
const limited = unit('pod-logs/search/limited');
const podStates = unit('pod-logs/search/pod-states');
const undecided = unit('interfaces/http/request/undecided');
const remote = unit('interfaces/http/request/remote-clusters');
const recreated = unit('interfaces/http/request/new-namespace');

export const ACCESS_MUTANTS = mutantsOf({
  "a rule for all topics opens pods' lines": [
    'src/common/security/rbac.ts',
    '{ role, except: POD_TOPICS }',
    '{ role }',
    reviews,
  ],
  'callers with different rights share an answer about trouble': [
    'src/interfaces/http/search/trouble.ts',
    "'patterns' in scope, topics]",
    "'patterns' in scope]",
    unit('interfaces/http/request/kubernetes-access'),
  ],
  'a right is never renewed': [RIGHTS, 'mayRenew && ageMs >= RENEW_MS', 'false', reviews],
  'rights outlive a silent API server': [RIGHTS, "!== 'number' || !isValid", "!== 'number'", reviews],
  'a failed review counts as a denial': [
    RIGHTS,
    'lease?.answer === null && lease.ageMs <',
    'lease?.failure || lease?.ageMs <',
    reviews,
  ],
  'an alert counts without an undecided namespace': [
    'src/interfaces/http/loki/answers.ts',
    'if (!mayBePartial) queries',
    'if (false) queries',
    undecided,
  ],
  'one side of OR pins the namespace': [QUERY, "? 'every' : 'some'", "? 'every' : 'every'", undecided],
  "a new team's search finds late lines of the old one": [
    WALK,
    'Math.max(request.sinceMs, firstMs)',
    'request.sinceMs',
    recreated,
  ],
  "a new team's search finds old lines with a later time": [
    WALK,
    'records.logMsAt(recordIndex) < this.#readableSinceMs',
    'false',
    recreated,
  ],
  'the index counts old lines with a later time': [
    PLAN,
    'Math.min(firstLogMs, minMs) < readableSinceMs',
    'false',
    limited,
  ],
  "a search finds a pod's state": [WALK, '!isPodState(entry, records, recordIndex)', 'true', podStates],
  "the columns count a pod's state": [
    PLAN,
    'if (!seesPodStates) dropStateRows',
    'if (false) dropStateRows',
    podStates,
  ],
  "a summary counts a pod's state": [PLAN, '!dropStateStreams(summary, mask)', 'false', podStates],
  'a hint names a field of a late line': [PLAN, 'Math.min(firstLogMs, minMs)', 'firstLogMs', limited],
  'a new team reads late lines of the old one': [SINCE, 'timeMs < sinceMs', 'false', recreated],
  'a new team reads old lines with a later time': [SINCE, 'maxTimestampMs < sinceMs', 'false', recreated],
  "a team's stream shares its chunks": [
    'src/interfaces/http/reading/chunks.ts',
    'topic.sinceMs',
    "''",
    recreated,
  ],
  "a team's consumer shares what was read ahead": [
    'src/interfaces/kafka/read-ahead.ts',
    'index, sinceMs }',
    'index, none: sinceMs }',
    recreated,
  ],
  'Kafka gives a new team the old lines': [
    'src/interfaces/kafka/handlers/partition.ts',
    'context.permissions.sinceMsOf(topic.name)',
    '0',
    recreated,
  ],
  'a stream outlives its namespace': [
    'src/common/security/permissions.ts',
    '<= (sinceMs?.get(topic) ?? 0)',
    '>= 0',
    recreated,
  ],
  'a namespace that returns is never reviewed': [
    LIVING,
    'this.#lease.renew(async',
    'this.#lease.answer ? null : this.#lease.renew(async',
    reviews,
  ],
  'a cursor skips a topic that its logger does not have yet': [
    'src/interfaces/http/search/scope.ts',
    'unknown.size === 0',
    'true',
    unit('interfaces/http/search-topics'),
  ],
  'a cursor repeats the rows of its last millisecond': [
    'src/interfaces/http/search/trackers.ts',
    'this.#reachedTags.has(tagOf(topic))',
    'false',
    unit('pod-logs/search/many-topics'),
  ],
  'a cursor forgets a topic that is under review': [
    'src/interfaces/http/search/extents.ts',
    '=> given?.offsets.has(tagOf(topic))',
    '=> false',
    unit('pod-logs/search/live-tails'),
  ],
  'a cursor starts a topic that joins late at its first record': [
    'src/interfaces/http/search/beginning.ts',
    'hidden.length === 0',
    'true',
    unit('pod-logs/search/live-tails'),
  ],
  'a cursor repeats the topics that are ahead of one that joins late': [
    'src/interfaces/http/search/trackers.ts',
    ' || isAhead(one)',
    '',
    unit('pod-logs/search/live-tails'),
  ],
  'a Kafka connection changes its user': [
    'src/interfaces/kafka/sasl.ts',
    'this.#identity.name !== identity?.name',
    'false',
    unit('interfaces/kafka/renewal'),
  ],
  "a remote cluster's token works on every route": [IDENTIFY, '&& !takesRemote', '&& false', remote],
  "a remote cluster's lines keep the cluster that they claim": [
    'src/interfaces/http/ingest/routes.ts',
    'router, cluster)',
    'router)',
    remote,
  ],
  'a local right opens every remote cluster': [
    'src/common/security/rbac.ts',
    '{ role, topics: POD_TOPICS }',
    "{ role, topics: [...POD_TOPICS, 'remote-pods.*'] }",
    remote,
  ],
  'a proxy names a group of the system': [IDENTIFY, '!group.startsWith(RESERVED)', 'true', reviews],
  "a tenant's RoleBinding publishes loggers": [
    'src/cli/kube/login.ts',
    "namespace: '_'",
    "namespace: 'default'",
    unit('cli/kube/kube-loggers'),
  ],
  'an impersonation has the rights of its token': [
    'src/cli/kube/login.ts',
    "other ? '' :",
    "false ? '' :",
    unit('cli/kube/login'),
  ],
  "dlog sends the kubeconfig's token to any pod with a logger's labels": [
    'src/cli/kube/login.ts',
    '(await isTrusted(api, account, signal))',
    'true',
    unit('cli/kube/login'),
  ],
  "dlog sends DLOG_TOKEN to any pod with a logger's labels": [
    'src/cli/kube/kube-loggers.ts',
    'options.sendsUsersToken && !options.namesNamespace',
    'false',
    unit('cli/kube/login'),
  ],
  'dlog sends any Secret that a pod names': [
    'src/cli/kube/token-secret.ts',
    'metadata?.labels?.[GENERATED_LABEL] !== name.slice(0, -NAME_SUFFIX.length)',
    'false',
    unit('cli/kube/token-secret'),
  ],
  'an old list of namespaces hides topics': [LIVING, ' || !this.#lease.isValid', '', living],
  "a user's topic counts as a namespace that is gone": [LIVING, "namespaceOf(one) !== '' && ", '', living],
  'a new topic waits for the next list of namespaces': [
    LIVING,
    'listed.made?.from !== from',
    '!listed.made',
    living,
  ],
  'a slow review prolongs a right': [
    LEASE,
    'await ask(), startMs',
    'await ask(), this.#now()',
    unit('common/security/lease'),
  ],
  "one side of LogQL's operator pins the namespace": [
    LOGQL,
    'namespace) || mayMatch',
    'namespace) && mayMatch',
    namespaces,
  ],
  "one of LogQL's selectors pins the namespace": [LOGQL, 'queries.some', 'queries.every', namespaces],
  'an excluded namespace is the only one reviewed': [
    LOGQL,
    "operator === '=~'",
    "operator.endsWith('~')",
    namespaces,
  ],
  'a namespace in upper case pins none': [QUERY, 'fold(syntax.text)', 'syntax.text', namespaces],
  'pasted text pins a namespace': [QUERY, 'readings.some', 'readings.every', namespaces],
  "a new team finds the old one's offsets by time": [
    LIMITED,
    'Math.max(timestampMs, this.sinceMs)',
    'timestampMs',
    recreated,
  ],
  'a new team reads late lines in the JSON form': [
    SINCE,
    "JSON_TIME.exec(start)?.[1] ?? ''",
    "''",
    recreated,
  ],
  'Kafka takes an undecided review for a denial': [
    'src/interfaces/kafka/sasl.ts',
    'if (this.#identity?.undecided?.(need)) throw undecided();',
    '',
    undecided,
  ],
  "a client's SASL message has two tokens": [
    'src/interfaces/kafka/credentials.ts',
    'another === undefined',
    'true',
    unit('interfaces/kafka/credentials'),
  ],
});
