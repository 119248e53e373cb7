// The caches and tables that keep several owners' data apart by a key of several parts. Each mutant removes one part, and a test of
// twins must find that. repeats.ts has those of deduplication.
import { mutantsOf, unit } from './faults.ts';

/** Each of `parts` is a text within `key`, which is a text of the file. It becomes `constant`. */
function without(file: string, test: string, key: string, parts: readonly string[], constant = '0') {
  const faultOf = (part: string) => [`src/${file}`, key, key.replace(part, constant), unit(test)] as const;
  return mutantsOf(Object.fromEntries(parts.map((part) => [`twins: ${file} lacks ${part}`, faultOf(part)])));
}

/** For parts whose text is only once in the file. */
const withoutEach = (file: string, test: string, parts: readonly string[], constant?: string) =>
  Object.assign({}, ...parts.map((part) => without(file, test, part, [part], constant)));

// biome-ignore-start lint/suspicious/noTemplateCurlyInString: these are texts of the source.
export const OWNER_MUTANTS = {
  ...withoutEach('interfaces/http/search/paused.ts', 'interfaces/http/search-long', [
    'scope.caller',
    'scope.sinceMsOf(name)',
    'one.erasedBelow',
    'one.keysErasedBy',
    'one.reading',
  ]),
  ...without(
    'interfaces/http/search/paused.ts',
    'interfaces/http/search-long',
    '[topicId, scope',
    ['topicId'],
    'name',
  ),
  ...without(
    'interfaces/http/search/scope.ts',
    'interfaces/http/search-topics',
    'topicTagOf(topic.topicId)',
    ['topic.topicId'],
    'topic.name',
  ),
  ...without(
    'interfaces/http/search/scope.ts',
    'interfaces/http/search-topics',
    'topicId: topic.topicId',
    ['topicId: topic.topicId'],
    'topicId: topic.name',
  ),
  ...without('pod-logs/search/logql/plan.ts', 'pod-logs/search/scan/verdicts', '[matchers, exact, run]', [
    'matchers',
    'exact',
    'run',
  ]),
  ...without(
    'pod-logs/search/logql/plan.ts',
    'pod-logs/search/scan/verdicts',
    "first === null && run.every(({ kind }) => kind === 'line')",
    ['first === null', "kind === 'line'"],
    'true',
  ),
  ...without(
    'pod-logs/search/hints/field-memory.ts',
    'pod-logs/search/doubtful-answers',
    '[nameOf(partition), partition.first, readableSinceMs]',
    ['nameOf(partition)', 'partition.first', 'readableSinceMs'],
  ),
  ...without(
    'pod-logs/search/hints/field-memory.ts',
    'pod-logs/search/doubtful-answers',
    '[caller, seesPodStates,',
    ['caller', 'seesPodStates'],
  ),
  ...without('pod-logs/search/hints/field-memory.ts', 'pod-logs/search/doubtful-answers', '[scope, field]', [
    'field',
  ]),
  ...withoutEach('pod-logs/search/thread/engine.ts', 'pod-logs/search/thread/scheduler', [
    '${output.kind}',
    '${query}',
  ]),
  ...without(
    'pod-logs/search/thread/scheduler.ts',
    'pod-logs/search/thread/scheduler',
    '[caller, question]',
    ['caller'],
  ),
  ...withoutEach('pod-logs/search/records/needle-search.ts', 'pod-logs/search/twins', ['${isStored}']),
  ...withoutEach('pod-logs/search/fields/zones.ts', 'pod-logs/search/twins', [
    '${zone}',
    '${Math.floor(ms / STEP_MS)}',
  ]),
  ...withoutEach('pod-logs/search/trouble/masks.ts', 'pod-logs/search/twins', [
    '${this.#numberOf(filter.block.head)}',
    '${name}',
  ]),
  ...without('pod-logs/search/trouble/line-filter.ts', 'pod-logs/search/twins', 'key = block.head', [
    'block.head',
  ]),
  ...without('pod-logs/search/blocks/archive.ts', 'pod-logs/search/twins', '${VERSIONS}/${name}', [
    '${name}',
  ]),
  ...withoutEach(
    'pod-logs/search/host/time-bounds.ts',
    'pod-logs/search/twins',
    ['known?.reading?.pattern === reading?.pattern', 'known?.reading?.zone === reading?.zone'],
    'true',
  ),
  ...withoutEach('interfaces/http/ingest/otlp/index.ts', 'interfaces/http/request/remote-clusters', [
    '${cluster}',
  ]),
  ...without('storage/groups/subscriptions.ts', 'storage/groups/twins', '[topicRegex, topicNames]', [
    'topicRegex',
    'topicNames',
  ]),
  ...withoutEach('cli/commands/logs-filters.ts', 'cli/commands/logs-filters', ['containerOf(record)']),
  ...withoutEach('interfaces/http/search/trouble.ts', 'interfaces/http/search-twins', [
    '${topicId}',
    '${scope.sinceMsOf(name)}',
    '${offsets.first}',
    '${erasedBelow}',
    '${keysErasedBy}',
  ]),
  ...without(
    'interfaces/http/search/trouble.ts',
    'interfaces/http/search-twins',
    "[question, 'patterns' in scope,",
    ['question', "'patterns' in scope"],
  ),
  ...without(
    'interfaces/http/search/request.ts',
    'interfaces/http/search-twins',
    '[common.query, query.since, query.until, limit, timeoutMs',
    ['common.query', 'query.since', 'query.until', 'limit', 'timeoutMs'],
  ),
  ...without(
    'interfaces/http/search/shared-lines.ts',
    'interfaces/http/search-twins',
    '[topicId, partitions.map(({ offsets }) => offsets), query, createdMs]',
    ['topicId', 'partitions.map(({ offsets }) => offsets)', 'query', 'createdMs'],
  ),
  ...without(
    'pod-logs/search/protocol/cursor.ts',
    'interfaces/http/search-twins',
    'scope.topicId : scope.patterns.join()',
    ['scope.topicId', 'scope.patterns.join()'],
  ),
  ...withoutEach(
    'interfaces/http/reading/chunks.ts',
    'interfaces/http/reading/twins',
    ['${topic.topicId}', '${topic.index}', '${topic.sinceMs}', 'span.partition === partition'],
    'true',
  ),
  ...withoutEach('interfaces/http/ingest/otlp/protobuf.ts', 'interfaces/http/ingest/otlp-twins', [
    "this.#source.body.toString('latin1', field.start, field.to)",
    'this.#source.repeatedText(field.start, field.to)',
  ]),
  ...mutantsOf(
    Object.fromEntries(
      ['user', 'uid', 'groups', 'extra'].map((part) => [
        `twins: common/security/reviews.ts lacks ${part}`,
        [
          'src/common/security/reviews.ts',
          'key = JSON.stringify(subject)',
          `key = JSON.stringify({ ...subject, ${part}: 0 })`,
          unit('common/security/twins'),
        ],
      ]),
    ),
  ),
  ...without(
    'common/security/tokens.ts',
    'common/security/twins',
    "hash('sha256', token,",
    ['token'],
    'token.slice(0, -1)',
  ),
  ...without(
    'common/security/reviews.ts',
    'common/security/twins',
    'last = JSON.stringify(subject)',
    ['subject'],
    'subject?.user',
  ),
  ...without(
    'common/security/rights.ts',
    'common/security/twins',
    'const leases = this.#leases[role]',
    ['role'],
    "'read'",
  ),
  ...without(
    'common/security/rights.ts',
    'common/security/twins',
    'leases.getOrInsertComputed(topic,',
    ['topic'],
    '[...leases.keys()].at(-1) ?? topic',
  ),
  ...without('common/security/audit.ts', 'common/security/twins', '${user} ${address} ${action} ${outcome}', [
    'user',
    'address',
    'action',
    'outcome',
  ]),
  ...without('common/security/audit.ts', 'common/security/twins', "? '' : topic;", ['topic']),
  ...without(
    'common/security/audit-trail.ts',
    'common/security/twins',
    '[identity?.name, identity?.requester, address, result, topics]',
    ['identity?.name', 'identity?.requester', 'address', 'result', 'topics'],
  ),
  ...without('common/security/audit-trail.ts', 'common/security/twins', 'client + read', ['read']),
  ...withoutEach('interfaces/kafka/read-ahead.ts', 'interfaces/kafka/twins', [
    '${topicId}',
    '${index}',
    '${sinceMs}',
    '${offset}',
    '${maxBytes}',
  ]),
  ...withoutEach(
    'interfaces/kafka/produce-order.ts',
    'interfaces/kafka/twins',
    ['${stamp.id}', '${crc32(topic)}', '${partition}', 'last?.epoch !== stamp.epoch'],
    '!last',
  ),
  ...withoutEach(
    'storage/groups/offsets.ts',
    'storage/groups/twins',
    [' && partitionOf(held) === partition ?', '?.topic === topic ?'],
    '?',
  ),
  ...without(
    'storage/log/tables/producers.ts',
    'storage/log/tables/twins',
    '(BigInt(topic) << BigInt(KEY_ID_BITS)) | id',
    ['BigInt(topic)', 'id'],
    '0n',
  ),
  ...withoutEach(
    'storage/log/tables/producers.ts',
    'storage/log/tables/twins',
    ['stored.count === count', 'stored.crc === crc', 'sequence === stamp.sequence'],
    'true',
  ),
  ...without('storage/bucket/reader.ts', 'storage/bucket/twins', '`${key}@${at}+${size}`', [
    'key',
    'at',
    'size',
  ]),
  ...withoutEach(
    'storage/bucket/reader.ts',
    'storage/bucket/twins',
    ['this.#last?.backup === backup', 'this.#last.url === url'],
    'true',
  ),
  ...without('pod-logs/watcher/pods.ts', 'pod-logs/watcher/twins', '${pod.metadata?.uid}/${run.name}', [
    'pod.metadata?.uid',
    'run.name',
  ]),
  ...without(
    'common/display/pod-lines.ts',
    'common/display/twins',
    "['cluster', 'namespace', 'pod', 'container']",
    ['cluster', 'namespace', 'pod', 'container'],
  ),
  ...without(
    'common/display/pod-lines.ts',
    'common/display/twins',
    '[message, String(line ?? value).match(/"(?:object|restart_count)',
    ['message', 'object', 'restart_count'],
  ),
  ...without(
    'pod-logs/search/blocks/indexes.ts',
    'pod-logs/search/twins',
    '(topicId)}.${index}${settings}${erased}',
    ['topicId', 'index', 'settings', 'erased'],
  ),
  ...without(
    'pod-logs/search/trouble/workloads.ts',
    'pod-logs/search/twins',
    '[cluster, namespace, field, name]',
    ['cluster, ', 'namespace, ', 'field, '],
    '',
  ),
  ...without('pod-logs/search/trouble/workloads.ts', 'pod-logs/search/twins', 'field, name]', ['name']),
  ...withoutEach(
    'pod-logs/search/fields/origin.ts',
    'pod-logs/search/twins',
    ['resource.equals(known.resource)', 'fields.equals(known.fields)'],
    'true',
  ),
  ...withoutEach('pod-logs/search/fields/shipped.ts', 'pod-logs/search/twins', [
    'text.slice(open, open + latest.text.length) !== latest.text',
  ]),
  ...withoutEach(
    'pod-logs/search/fields/source.ts',
    'pod-logs/search/twins',
    ['areEqual(one.values, fields.values)', 'areEqual(one.names, fields.names)'],
    'true',
  ),
  ...without(
    'pod-logs/search/indexer/shapes.ts',
    'pod-logs/search/twins',
    '[level, names.stream === undefined, names.service]',
    ['level', 'names.stream === undefined', 'names.service'],
  ),
  ...without(
    'pod-logs/search/aggregate/changes.ts',
    'pod-logs/search/changes',
    '{ namespace, workload: workload ?? service }',
    ['namespace,', 'workload: workload ?? service'],
    '',
  ),
};
// biome-ignore-end lint/suspicious/noTemplateCurlyInString: these are texts of the source.
