// Stored data: the charts up to 0.11.0 could run the OpenTelemetry Collector, whose state may still be on this node. Its queued lines go
// into our queue, and its positions become ours. Each step is saved together with what it has imported, so an interrupted import goes on
// where it stopped. The Collector's files stay as they are. If they have changed at a later start, the Collector has run
// again, and the import is repeated.
//
// The Collector read the first 1,000 lines of each container with a second receiver too. The positions come from the receiver of all
// lines, and the queue has the copies of both, so those lines may be repeated.
import { closeSync, openSync, readdirSync, readSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { collectAndFree } from '../../../common/engine.ts';
import { messageOf } from '../../../common/errors.ts';
import {
  type Entry,
  encodeRequests,
  keyOf,
  piecesOf,
  type Request,
  resourceAttributesOf,
} from '../../shipping/otlp.ts';
import { matchesAny, type TopicSettings, topicOf } from '../../shipping/settings.ts';
import type { Files } from '../files.ts';
import type { Positions, Queue } from '../queue.ts';
import { addressOf, type Policy } from '../source.ts';
import { Bolt } from './bolt.ts';
import { positionAfter } from './positions.ts';
import { type KnownFile, knownFilesIn, type QueuedRequest, type RequestId, requestsIn } from './state.ts';

export interface ImportParts extends Pick<Policy, 'settings' | 'nodeName' | 'mask' | 'excludedIn'> {
  readonly files: Files;
  readonly queue: Queue;
  readonly log: Record<'info' | 'warn', (fields: object, text: string) => void>;
}

const MiB = 1024 * 1024;
const BATCH_BYTES = MiB;
const CROWDED_BYTES = 100 * MiB;
/** The Collector marked the lines that both of its receivers read. If the marks were stored, a search for `first` would find those lines. */
const MARKS = ['dlog.reader', 'dlog.shared_time'];

/** The files of a topic's components. A receiver leaves the underscore out of its type (0.165, pkg/stanza/adapter/storage.go). */
const fileNamesOf = ({ name }: TopicSettings) => ({
  receiver: `receiver_filelog_${name}`,
  exporter: `exporter_otlp_http_${name}_logs`,
});

/** One of the Collector's files cannot be used. Any other error is about our own queue. */
class Unreadable extends Error {}

/** Call it before the first line is read. Rejects if the queue cannot be written. */
export async function importState(parts: ImportParts): Promise<void> {
  const { settings, nodeName, queue, log } = parts;
  const directory = join(settings.stateDirectory, nodeName);
  const names = readdirSync(directory).filter((name) => /^(receiver|exporter)_/.test(name));
  const versions = names.sort().map((name) => `${name} ${statSync(join(directory, name)).mtimeMs}`);
  const version = crc32(versions.join());
  if (names.length === 0 || version === queue.imported.version) return;
  const warn = (cause: string): void =>
    log.warn(
      { directory, cause },
      "cannot use the OpenTelemetry Collector's state, so log files are read from the start: lines may be repeated, and queued lines of deleted pods lost",
    );
  const expected = settings.topics.map((topic) => fileNamesOf(topic).exporter);
  for (const name of names)
    if (/^exporter_.*_logs$/.test(name) && !expected.includes(name))
      warn(`${name} belongs to no configured topic, or to an unknown version`);
  for (const topic of settings.topics)
    try {
      if (Object.values(fileNamesOf(topic)).some((name) => names.includes(name)))
        await importTopic(parts, directory, topic);
    } catch (error) {
      if (!(error instanceof Unreadable)) throw error;
      warn(error.message);
    }
  queue.add(addressOf(settings.topics[0], parts), [], {}, { ...queue.imported, version });
}

async function importTopic(parts: ImportParts, directory: string, topic: TopicSettings): Promise<void> {
  const { queue, log } = parts;
  const names = fileNamesOf(topic);
  const address = addressOf(topic, parts);
  // The positions are read before the queue and saved after it, so they pass no line that is not imported.
  const known = knownFilesOf(join(directory, names.receiver));
  let records = 0;
  for (const { id, entries } of batchesIn(
    join(directory, names.exporter),
    queue.imported.requests[topic.name],
  )) {
    const encoded = await encodeInSteps(entries, parts);
    const requests = { ...queue.imported.requests, [topic.name]: id };
    queue.add(address, encoded, {}, { ...queue.imported, requests });
    for (const { count } of encoded) records += count;
  }
  if (known instanceof Unreadable) throw known;
  const positions = positionsOf(known, parts);
  queue.add(address, [], positions);
  log.info(
    { topic: topic.name, records, containers: Object.keys(positions).length },
    "imported the OpenTelemetry Collector's queue and positions",
  );
}

/** Passes on what `read` yields from one of the Collector's files. */
function* readFile<T>(path: string, read: (bolt: Bolt) => Iterable<T>): Generator<T> {
  let descriptor = -1;
  try {
    descriptor = openSync(path, 'r');
    yield* read(
      new Bolt((offset, length) => {
        const bytes = Buffer.allocUnsafe(length);
        return bytes.subarray(0, readSync(descriptor, bytes, 0, length, offset));
      }),
    );
  } catch (error) {
    throw new Unreadable(`${basename(path)}: ${messageOf(error)}`);
  } finally {
    if (descriptor >= 0) closeSync(descriptor);
  }
}

/** By container. The queue is imported even if these are unreadable. */
function knownFilesOf(path: string): Map<string, KnownFile[]> | Unreadable {
  try {
    return Map.groupBy(readFile(path, knownFilesIn), ({ key }) => key);
  } catch (error) {
    return error as Unreadable;
  }
}

/** Gathers the requests, which often have a single line. A batch has the id of its last. Those before a damaged one are not lost. */
function* batchesIn(path: string, after: RequestId | undefined): Generator<QueuedRequest> {
  let batch: QueuedRequest[] = [];
  let sizeBytes = 0;
  const joined = (): QueuedRequest[] =>
    batch.slice(-1).map(({ id }) => ({ id, sizeBytes, entries: batch.flatMap(({ entries }) => entries) }));
  try {
    for (const request of readFile(path, (bolt) => requestsIn(bolt, after))) {
      batch.push(request);
      sizeBytes += request.sizeBytes;
      if (sizeBytes < BATCH_BYTES) continue;
      yield* joined();
      batch = [];
      sizeBytes = 0;
    }
  } catch (error) {
    yield* joined();
    throw error;
  }
  yield* joined();
}

/** A request can have 25 MB, and a queue hundreds. V8 would let their garbage exceed the pod's memory, and the probes need responses. */
async function encodeInSteps(entries: readonly Entry[], parts: ImportParts): Promise<Request[]> {
  const requests: Request[] = [];
  let from = 0;
  let chars = 0;
  for (const [at, { text }] of entries.entries()) {
    chars += text.length;
    if (chars < 2 * BATCH_BYTES && at < entries.length - 1) continue;
    requests.push(...encodeRequests(filtered(entries.slice(from, at + 1), parts), Date.now()));
    from = at + 1;
    chars = 0;
    if (process.memoryUsage.rss() > CROWDED_BYTES) collectAndFree();
    await nextTurn();
  }
  return requests;
}

/** The upgrade may have changed the masks and filters too. The Collector has left out the pods that opted out. */
function filtered(entries: readonly Entry[], { settings, mask, excludedIn }: ImportParts): Entry[] {
  const isWanted = (resource: Uint8Array): boolean => {
    const attributes = resourceAttributesOf(resource);
    return (
      !attributes.has('dlog.heartbeat') &&
      topicOf(settings, attributes.get('k8s.namespace.name') ?? '') !== undefined &&
      !matchesAny(settings.excludeContainers, attributes.get('k8s.container.name') ?? '')
    );
  };
  const wanted = [...new Set(entries.map(({ resource }) => resource))].filter(isWanted);
  const tests = new Map(
    wanted.map((one) => [one, excludedIn(resourceAttributesOf(one).get('k8s.namespace.name') ?? '')]),
  );
  return entries
    .filter(({ resource, text }) => tests.get(resource)?.(text) === false)
    .flatMap((entry) => {
      const attributes = entry.attributes.filter((attribute) => !MARKS.includes(keyOf(attribute)));
      return piecesOf(mask(entry.text)).map((text) => ({ ...entry, attributes, text }));
    });
}

function positionsOf(
  all: ReadonlyMap<string, KnownFile[]>,
  { settings, files, queue, log }: ImportParts,
): Positions {
  const positions: Positions = {};
  for (const [key, known] of all)
    try {
      const position = positionAfter(
        files,
        `${settings.logsDirectory}/${key}`,
        known,
        queue.positions.get(key),
      );
      if (position !== undefined) positions[key] = position;
    } catch (error) {
      log.warn(
        { file: key, cause: messageOf(error) },
        'cannot compare a log file with its position, so lines may be repeated',
      );
    }
  return positions;
}
