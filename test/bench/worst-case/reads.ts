// The worst cases of reads, on both ports. Ten times the size is ten times as many batches.
import { EVENTS } from '../../../src/common/contract/index.ts';
import { produce } from './appends.ts';
import { controlCharacters, emptyHeaders, largeRecords, tinyRecords, withZstd } from './batches.ts';
import { many, manyTopics, type Send, type Target, type WorstCase } from './target.ts';

const BATCHES = 10;
const BATCH_OF = {
  headers: () => emptyHeaders(1),
  escapes: () => controlCharacters(1),
  records: () => tinyRecords(1),
  compressed: () => withZstd(largeRecords(1)),
};
type Kind = keyof typeof BATCH_OF;

interface Stored {
  readonly topic: string;
  readonly recordsPerBatch: number;
}

/** A topic with ten batches of this kind. */
const stored = (target: Target, kind: Kind): Promise<Stored> =>
  target.once(`read-${kind}`, async () => {
    const topic = `read-${kind}`;
    await target.json('PUT', `/api/v1/topics/${topic}`);
    const outcome = await produce(target, [[topic, BATCH_OF[kind]()]], BATCHES)();
    if (outcome !== 'NONE') throw new Error(`${topic} was not filled: ${outcome}`);
    const { commit } = await target.json<{ commit: number }>('GET', `/api/v1/topics/${topic}`);
    return { topic, recordsPerBatch: commit / BATCHES };
  });

/** Each client begins at another record, so that they share as little as possible. */
export function spread(count: number, sendFrom: (offset: number) => Send): Send {
  let client = 0;
  return () => sendFrom((client++ * 65_537) % count)();
}

function read(
  name: string,
  kind: Kind,
  sendOf: (target: Target, path: string, records: number) => Send,
  crowd = 10,
): WorstCase {
  return {
    name: `read-${name}`,
    covers: ['GET /api/v1/topics/{topic}/log'],
    expects: '200',
    crowd,
    async prepare(target, scale) {
      const { topic, recordsPerBatch } = await stored(target, kind);
      return spread(BATCHES * recordsPerBatch, (offset) =>
        sendOf(target, `/api/v1/topics/${topic}/log?offset=${offset}`, scale * recordsPerBatch),
      );
    },
  };
}

const rows = (target: Target, path: string, records: number): Send =>
  target.http('GET', `${path}&limit=${Math.min(records, 100_000)}`);
const STALL_MS = 2000;
const AS_EVENTS = { accept: EVENTS };

export const fetching = (topics: readonly string[], fetchOffset: number, maxBytes: number) => ({
  maxWaitMs: 0,
  minBytes: 0,
  maxBytes,
  topics: topics.map((topic) => ({
    topic,
    topicId: '',
    partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: maxBytes }],
  })),
  forgottenTopicsData: [],
});

export const READ_CASES: readonly WorstCase[] = [
  read('headers', 'headers', (target, path, records) => rows(target, path, records / 2), 3),
  read('escapes', 'escapes', rows),
  read('records', 'records', rows),
  read('compressed', 'compressed', rows),
  read('events', 'escapes', (target, path, records) =>
    target.http('GET', path, { headers: AS_EVENTS, maxBytes: records * 1_000_000 }),
  ),
  {
    ...read('stalled', 'headers', (target, path) => target.http('GET', path, { stallMs: STALL_MS }), 256),
    hasOneSize: true,
  },
  {
    ...read(
      'stalled-events',
      'records',
      (target, path) => target.http('GET', path, { headers: AS_EVENTS, stallMs: STALL_MS }),
      1000,
    ),
    hasOneSize: true,
  },
  {
    name: 'read-default-topic',
    covers: ['GET /api/v1/log'],
    expects: '200',
    prepare: (target, scale) => target.http('GET', `/api/v1/log?limit=${scale * 10_000}`),
  },
  {
    name: 'fetch-large-batch',
    covers: ['Fetch'],
    expects: 'large',
    crowd: 200,
    hasOneSize: true,
    async prepare(target) {
      const { topic, recordsPerBatch } = await stored(target, 'escapes');
      return spread(BATCHES * recordsPerBatch, (offset) =>
        target.kafka('Fetch', 12, fetching([topic], offset, 1)),
      );
    },
  },
  {
    name: 'fetch-all-topics',
    covers: ['Fetch'],
    expects: 'INVALID_REQUEST',
    async prepare(target, scale) {
      const topics = await manyTopics(target);
      return target.kafka(
        'Fetch',
        12,
        fetching(
          many(scale * 2800, (index) => topics[index % topics.length] as string),
          0,
          10_000,
        ),
      );
    },
  },
];
