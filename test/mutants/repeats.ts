// Faults in storing the lines of a retried request once.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these texts are source code
import { type Faults, mutantsOf, unit } from './faults.ts';

const ATTEMPT = 'src/interfaces/http/ingest/repeats/attempt.ts';
const CONTAINER = 'src/interfaces/http/ingest/repeats/container.ts';
const FORWARDER = 'src/interfaces/http/leader/forwarder.ts';
const INGEST = 'src/interfaces/http/ingest/ingest.ts';
const INHERITED = 'src/interfaces/http/ingest/repeats/inherited.ts';
const OTLP = 'src/interfaces/http/ingest/otlp/index.ts';
const RECEIPTS = 'src/interfaces/http/ingest/repeats/receipts.ts';
const SENDERS = 'src/interfaces/http/ingest/repeats/senders.ts';
const SIGNATURE = 'src/interfaces/http/ingest/repeats/signature.ts';
const TAILS = 'src/interfaces/http/ingest/repeats/tails.ts';

const repeats = unit('interfaces/http/ingest/repeats');
const tails = unit('interfaces/http/ingest/tails');
const pushes = unit('interfaces/http/loki/repeats');
const unnamed = unit('interfaces/http/ingest/repeats-unnamed');
const twins = unit('interfaces/http/ingest/repeats-twins');

const FAULTS: Faults = {
  'a receipt counts before its commit': [RECEIPTS, 'last.lastOffset >= log.offsets.commit', 'false', repeats],
  'a part of a request counts as all': [RECEIPTS, 'epoch === COMPLETE', 'true', repeats],
  'the main topic’s receipt comes first': [
    ATTEMPT,
    '    return [...batches.filter(',
    '    return batches ?? [...batches.filter(',
    repeats,
  ],
  'equal texts differ by 20 bits of their times': [SIGNATURE, '(seed ^ lowNanos)', 'seed', twins],
  'a failed request leaves no doubt': [SENDERS, 'sender.doubtfulRequests = DOUBTFUL_REQUESTS;', '', repeats],
  'an older receipt alone drops lines': [
    ATTEMPT,
    'inherited.hasEqual(this.#log, sourceOf(id.sender, containerCrc), text)',
    'true',
    repeats,
  ],
  'a request outlasts its epoch': [INGEST, 'attempt.parts.epoch !== service.cluster.epoch', 'false', repeats],
  'a push without times counts as a retry': [ATTEMPT, 'if (this.hasUntimed)', 'if (false)', pushes],
  'deleted records cancel a push': [SENDERS, 'lastOffset >= log.offsets.first', 'lastOffset >= 0', pushes],
  'OTLP without times counts as a retry': [OTLP, 'if (!isSet(time))', 'if (false)', unnamed],
  'a zero in protobuf is a time': [OTLP, ' && !time?.isZero?.()', '', unnamed],
  'equal requests without times wait': [SENDERS, 'if (attempt.hasUntimed) endTurn();', '', unnamed],
  'OTLP shares the memory of pushes': [SENDERS, 'unnamed[format]', 'unnamed.loki', unnamed],
  'a deleted topic is asked for its receipt': [
    ATTEMPT,
    'log.offsets.end !== ends[at]',
    'true',
    unit('interfaces/http/ingest/destinations'),
  ],
  'OTLP retries ignore the destination': [INGEST, '${name} ${client}', '${client}', unnamed],
  'OTLP retries ignore the address': [INGEST, '${address} ', '', unnamed],
  'OTLP retries ignore the token': [INGEST, ' ${callerOf(raw.headers)}', '', unnamed],
  'a retry forgets the receipts of other topics': [SENDERS, 'new Map(former)', 'new Map()', unnamed],
  'a follower hides the address': [FORWARDER, '[FORWARDED]: address', "[FORWARDED]: '1'", unnamed],
  'the topics of a request share a receipt': [
    SENDERS,
    'former?.get(log.topicId)',
    'former?.values().next().value',
    unnamed,
  ],
  'tails: uncommitted records count': [TAILS, 'to > log.offsets.commit', 'false', tails],
  'tails: a record of this epoch is inherited': [TAILS, 'baseOffset >= to', 'baseOffset > to', tails],
  'tails: records are read twice': [TAILS, 'tail.from = from;', '', tails],
  'tails: new lines wait for the bucket': [TAILS, 'wanted, log.localFirst,', 'wanted,', tails],
  'repeats ignore the topic': [INGEST, '[main.topicId, ', '[', twins],
  'repeats ignore the partition': [INGEST, 'job.partition, job.sender', 'job.sender', twins],
  'repeats ignore the sender': [INGEST, ', job.sender]', ']', twins],
  'inherited lines ignore the sender': [INHERITED, 'Number(BigInt.asUintN(32, sender)) ^ ', '', twins],
  'repeats ignore the pod’s uid': [CONTAINER, "'k8s.pod.uid',", '', twins],
  'repeats ignore the container': [CONTAINER, "'k8s.container.name',", '', twins],
  'repeats ignore the restart count': [CONTAINER, "'k8s.container.restart_count',", '', twins],
};

export const REPEAT_MUTANTS = mutantsOf(FAULTS);
