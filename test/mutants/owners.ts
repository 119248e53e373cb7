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
  ...withoutEach('api/search/paused.ts', 'api/search-long', [
    'scope.caller',
    'scope.sinceMsOf(name)',
    'one.erasedBelow',
    'one.keysErasedBy',
    'one.reading',
  ]),
  ...without('api/search/paused.ts', 'api/search-long', '[topicId, scope', ['topicId'], 'name'),
  ...without(
    'api/search/scope.ts',
    'api/search-topics',
    'topicTagOf(topic.topicId)',
    ['topic.topicId'],
    'topic.name',
  ),
  ...without(
    'api/search/scope.ts',
    'api/search-topics',
    'topicId: topic.topicId',
    ['topicId: topic.topicId'],
    'topicId: topic.name',
  ),
  ...without('search/logql/plan.ts', 'search/scan/verdicts', '[matchers, exact, run]', [
    'matchers',
    'exact',
    'run',
  ]),
  ...without(
    'search/logql/plan.ts',
    'search/scan/verdicts',
    "first === null && run.every(({ kind }) => kind === 'line')",
    ['first === null', "kind === 'line'"],
    'true',
  ),
  ...without(
    'search/hints/field-memory.ts',
    'search/doubtful-answers',
    '[nameOf(partition), partition.first, readableSinceMs]',
    ['nameOf(partition)', 'partition.first', 'readableSinceMs'],
  ),
  ...without('search/hints/field-memory.ts', 'search/doubtful-answers', '[caller, seesPodStates,', [
    'caller',
    'seesPodStates',
  ]),
  ...without('search/hints/field-memory.ts', 'search/doubtful-answers', '[scope, field]', ['field']),
  ...withoutEach('search/thread/engine.ts', 'search/thread/scheduler', ['${output.kind}', '${query}']),
  ...without('search/thread/scheduler.ts', 'search/thread/scheduler', '[caller, question]', ['caller']),
  ...withoutEach('search/records/needle-search.ts', 'search/twins', ['${isStored}']),
  ...withoutEach('search/fields/zones.ts', 'search/twins', ['${zone}', '${Math.floor(ms / STEP_MS)}']),
  ...withoutEach('search/trouble/masks.ts', 'search/twins', [
    '${this.#numberOf(filter.block.head)}',
    '${name}',
  ]),
  ...without('search/trouble/line-filter.ts', 'search/twins', 'key = block.head', ['block.head']),
  ...without('search/blocks/archive.ts', 'search/twins', '${VERSIONS}/${name}', ['${name}']),
  ...withoutEach(
    'search/host/time-bounds.ts',
    'search/twins',
    ['known?.reading?.pattern === reading?.pattern', 'known?.reading?.zone === reading?.zone'],
    'true',
  ),
  ...withoutEach('api/ingest/otlp/index.ts', 'api/request/remote-clusters', ['${cluster}']),
  ...without('groups/subscriptions.ts', 'groups/twins', '[topicRegex, topicNames]', [
    'topicRegex',
    'topicNames',
  ]),
  ...withoutEach('cli/commands/logs-filters.ts', 'cli/commands/logs-filters', ['containerOf(record)']),
  ...withoutEach('api/search/trouble.ts', 'api/search-twins', [
    '${topicId}',
    '${scope.sinceMsOf(name)}',
    '${offsets.first}',
    '${erasedBelow}',
    '${keysErasedBy}',
  ]),
  ...without('api/search/trouble.ts', 'api/search-twins', "[question, 'patterns' in scope,", [
    'question',
    "'patterns' in scope",
  ]),
  ...without(
    'api/search/request.ts',
    'api/search-twins',
    '[common.query, query.since, query.until, limit, timeoutMs',
    ['common.query', 'query.since', 'query.until', 'limit', 'timeoutMs'],
  ),
  ...without(
    'api/search/shared-lines.ts',
    'api/search-twins',
    '[topicId, partitions.map(({ offsets }) => offsets), query, createdMs]',
    ['topicId', 'partitions.map(({ offsets }) => offsets)', 'query', 'createdMs'],
  ),
  ...without('search/protocol/cursor.ts', 'api/search-twins', 'scope.topicId : scope.patterns.join()', [
    'scope.topicId',
    'scope.patterns.join()',
  ]),
  ...withoutEach(
    'api/reading/chunks.ts',
    'api/reading/twins',
    ['${topic.topicId}', '${topic.index}', '${topic.sinceMs}', 'span.partition === partition'],
    'true',
  ),
  ...withoutEach('api/ingest/otlp/protobuf.ts', 'api/ingest/otlp-twins', [
    "this.#source.body.toString('latin1', field.start, field.to)",
    'this.#source.repeatedText(field.start, field.to)',
  ]),
  ...mutantsOf(
    Object.fromEntries(
      ['user', 'uid', 'groups', 'extra'].map((part) => [
        `twins: security/reviews.ts lacks ${part}`,
        [
          'src/security/reviews.ts',
          'key = JSON.stringify(subject)',
          `key = JSON.stringify({ ...subject, ${part}: 0 })`,
          unit('security/twins'),
        ],
      ]),
    ),
  ),
  ...without(
    'security/tokens.ts',
    'security/twins',
    "hash('sha256', token,",
    ['token'],
    'token.slice(0, -1)',
  ),
  ...without(
    'security/reviews.ts',
    'security/twins',
    'last = JSON.stringify(subject)',
    ['subject'],
    'subject?.user',
  ),
  ...without('security/rights.ts', 'security/twins', 'const leases = this.#leases[role]', ['role'], "'read'"),
  ...without(
    'security/rights.ts',
    'security/twins',
    'leases.getOrInsertComputed(topic,',
    ['topic'],
    '[...leases.keys()].at(-1) ?? topic',
  ),
  ...without('security/audit.ts', 'security/twins', '${user} ${address} ${action} ${outcome}', [
    'user',
    'address',
    'action',
    'outcome',
  ]),
  ...without('security/audit.ts', 'security/twins', "? '' : topic;", ['topic']),
  ...without(
    'security/audit-trail.ts',
    'security/twins',
    '[identity?.name, identity?.requester, address, result, topics]',
    ['identity?.name', 'identity?.requester', 'address', 'result', 'topics'],
  ),
  ...without('security/audit-trail.ts', 'security/twins', 'client + read', ['read']),
  ...withoutEach('kafka/read-ahead.ts', 'kafka/twins', [
    '${topicId}',
    '${index}',
    '${sinceMs}',
    '${offset}',
    '${maxBytes}',
  ]),
  ...withoutEach(
    'kafka/produce-order.ts',
    'kafka/twins',
    ['${stamp.id}', '${crc32(topic)}', '${partition}', 'last?.epoch !== stamp.epoch'],
    '!last',
  ),
  ...withoutEach(
    'groups/offsets.ts',
    'groups/twins',
    [' && partitionOf(held) === partition ?', '?.topic === topic ?'],
    '?',
  ),
  ...without(
    'log/tables/producers.ts',
    'log/tables/twins',
    '(BigInt(topic) << BigInt(KEY_ID_BITS)) | id',
    ['BigInt(topic)', 'id'],
    '0n',
  ),
  ...withoutEach(
    'log/tables/producers.ts',
    'log/tables/twins',
    ['stored.count === count', 'stored.crc === crc', 'sequence === stamp.sequence'],
    'true',
  ),
  ...without('bucket/reader.ts', 'bucket/twins', '`${key}@${at}+${size}`', ['key', 'at', 'size']),
  ...withoutEach(
    'bucket/reader.ts',
    'bucket/twins',
    ['this.#last?.backup === backup', 'this.#last.url === url'],
    'true',
  ),
  ...without('events/pods.ts', 'events/twins', '${pod.metadata?.uid}/${run.name}', [
    'pod.metadata?.uid',
    'run.name',
  ]),
  ...without('display/pod-lines.ts', 'display/twins', "['cluster', 'namespace', 'pod', 'container']", [
    'cluster',
    'namespace',
    'pod',
    'container',
  ]),
  ...without(
    'display/pod-lines.ts',
    'display/twins',
    '[message, String(line ?? value).match(/"(?:object|restart_count)',
    ['message', 'object', 'restart_count'],
  ),
  ...without('search/blocks/indexes.ts', 'search/twins', '(topicId)}.${index}${settings}${erased}', [
    'topicId',
    'index',
    'settings',
    'erased',
  ]),
  ...without(
    'search/trouble/workloads.ts',
    'search/twins',
    '[cluster, namespace, field, name]',
    ['cluster, ', 'namespace, ', 'field, '],
    '',
  ),
  ...without('search/trouble/workloads.ts', 'search/twins', 'field, name]', ['name']),
  ...withoutEach(
    'search/fields/origin.ts',
    'search/twins',
    ['resource.equals(known.resource)', 'fields.equals(known.fields)'],
    'true',
  ),
  ...withoutEach('search/fields/shipped.ts', 'search/twins', [
    'text.slice(open, open + latest.text.length) !== latest.text',
  ]),
  ...withoutEach(
    'search/fields/source.ts',
    'search/twins',
    ['areEqual(one.values, fields.values)', 'areEqual(one.names, fields.names)'],
    'true',
  ),
  ...without(
    'search/indexer/shapes.ts',
    'search/twins',
    '[level, names.stream === undefined, names.service]',
    ['level', 'names.stream === undefined', 'names.service'],
  ),
  ...without(
    'search/aggregate/changes.ts',
    'search/changes',
    '{ namespace, workload: workload ?? service }',
    ['namespace,', 'workload: workload ?? service'],
    '',
  ),
};
// biome-ignore-end lint/suspicious/noTemplateCurlyInString: these are texts of the source.
