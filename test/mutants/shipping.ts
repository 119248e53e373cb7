// Faults in how the collector and the watcher of Events send their records.
import { type Faults, mutantsOf, unit } from './faults.ts';

const SENDER = 'src/pod-logs/shipping/sender.ts';
const LOOP = 'src/pod-logs/shipping/sending-loop.ts';
const OTLP = 'src/pod-logs/shipping/otlp.ts';
const MASK = 'src/pod-logs/shipping/mask.ts';
const SOURCE = 'src/pod-logs/collector/source.ts';

const scenarios = unit('pod-logs/collector/collector');
const sender = unit('pod-logs/shipping/sender');
const loop = unit('pod-logs/shipping/sending-loop');
const requests = unit('pod-logs/shipping/requests');
const mask = unit('pod-logs/shipping/mask');
const limit = unit('pod-logs/collector/rate-limit');
const source = unit('pod-logs/collector/source');

const FAULTS: Faults = {
  'two of the collector’s requests with equal lines are equal': [OTLP, 'requestsMade += 1;', '', scenarios],
  'the leader forgets a collector’s last request': [
    'src/interfaces/http/ingest/repeats/senders.ts',
    ' || digest === sender.lastDigest',
    '',
    unit('interfaces/http/ingest/repeats'),
  ],
  'shipping: after one failure, the loggers are down for ever': [
    SENDER,
    'this.#failingSinceMs.delete(topic);',
    '',
    sender,
  ],
  'shipping: each failure begins the outage again': [
    SENDER,
    'if (!this.#failingSinceMs.has(topic)) ',
    '',
    sender,
  ],
  'shipping: a failover counts as an outage': [SENDER, 'DOWN_AFTER_MS = 10_000', 'DOWN_AFTER_MS = 0', sender],
  'shipping: the timeout never grows': [SENDER, '2 * timeoutMs', 'timeoutMs', sender],
  'shipping: a quick failure doubles the timeout': [
    SENDER,
    'if (performance.now() - startedMs >= timeoutMs) ',
    '',
    sender,
  ],
  'shipping: attempts have no pause': [
    SENDER,
    'await pause(backoffMs(failures, BACKOFF), signal);',
    '',
    sender,
  ],
  'shipping: an attempt follows the stop': [
    SENDER,
    'signal);\n        signal.throwIfAborted();',
    'signal);',
    sender,
  ],
  'shipping: a refusing logger keeps its connection': [
    SENDER,
    '[outgoing.socket, ...opened]',
    'opened',
    sender,
  ],
  'shipping: a refused tunnel stays open': [SENDER, 'closingFailedTunnels(this.#agent);', '', sender],
  'shipping: a login page counts as stored': [SENDER, "headers['content-type'] === PROTOBUF && ", '', sender],
  'shipping: any server may reject a record': [SENDER, "'dlog-error' in headers", 'true', sender],
  'shipping: a response may have any size': [SENDER, 'sizeBytes > RESPONSE_MAX_BYTES', 'false', sender],
  'shipping: an outage moves a former topic’s requests': [
    SENDER,
    'status === 403 || status === 404',
    'true',
    sender,
  ],
  'shipping: a topic has two requests under way': [LOOP, 'this.#sending.has(channel) || ', '', loop],
  'shipping: a topic that was empty is never sent again': [LOOP, 'this.#sending.delete(channel);', '', loop],
  'shipping: a damaged request ends the loop': [LOOP, 'if (next === null) return;', '', loop],
  'shipping: the halves of a large request are dropped': [
    LOOP,
    'settle(channel, requests)',
    'settle(channel, [])',
    loop,
  ],
  'shipping: a rejected record is not counted': [
    LOOP,
    "metrics.countLosses('rejected', lostRecords);",
    '',
    loop,
  ],
  'shipping: a refused former topic blocks its queue': [
    LOOP,
    'isConfigured(settings, address.topic)',
    'true',
    loop,
  ],
  'shipping: a stop abandons no request': [LOOP, 'this.#stopped.abort();', '', loop],
  'shipping: a request’s size is counted in characters': [
    OTLP,
    'Buffer.byteLength(text) +',
    'text.length +',
    requests,
  ],
  'shipping: an empty record costs nothing': [
    OTLP,
    'RECORD_OVERHEAD_BYTES = 64',
    'RECORD_OVERHEAD_BYTES = 0',
    requests,
  ],
  'shipping: a later request does not count its resource': [
    OTLP,
    'sizeOf(entry, undefined)',
    'sizeOf(entry, entry)',
    requests,
  ],
  'shipping: an empty request precedes a large record': [OTLP, ' || at === from', '', requests],
  'shipping: half a surrogate pair is sent': [OTLP, 'text.toWellFormed()', 'text', requests],
  'shipping: labels do not count for a rejected record': [OTLP, ')) + resource.length;', '));', requests],
  'shipping: the mask’s limit ignores its expressions': [MASK, ' + ownSteps', '', mask],
  'shipping: large expressions may stall the node': [
    MASK,
    'ownPerCharMax: 2000',
    'ownPerCharMax: Infinity',
    mask,
  ],
  'shipping: a record that is masked as a whole is not counted': [
    MASK,
    "reports?.metrics.countLosses('masked');",
    '',
    mask,
  ],
  'shipping: a record that is masked as a whole loses its level': [MASK, 'levelOfLine(text);', 'null;', mask],
  'shipping: held lines are sent after an opt-out': [
    SOURCE,
    'under a limit.\n    if (!this.isCollected) return;',
    'under a limit.',
    source,
  ],
  'limit: the position passes the records that wait': [
    'src/pod-logs/collector/assembler.ts',
    'this.#limit?.heldFrom ?? Infinity',
    'Infinity',
    limit,
  ],
  'limit: a restart forgets the dropped lines': [
    'src/pod-logs/collector/container.ts',
    'saved?.allowances?.[stream]',
    'undefined',
    limit,
  ],
  'limit: the debt of a removed limit drops lines': [
    'src/pod-logs/collector/rate-limit.ts',
    'if (perMinute === undefined) this.#allowance.bytes = this.#perMinute;',
    '',
    limit,
  ],
  'limit: the last lines are dropped too': ['src/pod-logs/collector/rate-limit.ts', '128 * 1024', '1', limit],
  'shipping: printed records are collected again': [
    SOURCE,
    'if (PRINTED_RECORD.test(text)) return false;',
    '',
    source,
  ],
  'shipping: a logger’s crash is not collected': [SOURCE, ' || stream !== STDOUT', '', source],
  'shipping: a former collector’s heartbeat counts': [SOURCE, ' && pod === podName', '', source],
};

export const SHIPPING_MUTANTS = mutantsOf(FAULTS);
