import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { loopShare } from '../../../../src/common/lib/loop-share.ts';
import { KAFKA_ELEMENTS_MAX } from '../../../../src/common/limits.ts';
import { errorCodeIn, errorNameOf } from '../../../../src/interfaces/kafka/errors.ts';
import { APIS, type RequestOf, type ResponseOf } from '../../../../src/interfaces/kafka/wire/schema.ts';
import { KafkaClient } from '../../../support/kafka-client.ts';
import { kafkaServer, TOPIC, timeouts } from '../../../support/kafka-server.ts';
import { until } from '../../../support/until.ts';

const produce = (value: string, acks = -1) => ({
  acks,
  timeoutMs: 1_000,
  topicData: [
    { name: 'logs', topicId: TOPIC.id, partitionData: [{ index: 0, records: [Buffer.from(value)] }] },
  ],
});
const sentValue = ({ topicData }: RequestOf<'Produce'>): string =>
  String(topicData[0]?.partitionData[0]?.records);
const stored = (baseOffset: number): ResponseOf<'Produce'> => ({
  responses: [
    {
      name: 'logs',
      topicId: TOPIC.id,
      partitionResponses: [{ index: 0, errorCode: 0, baseOffset, recordErrors: [] }],
    },
  ],
});
const fetch = { maxWaitMs: 1, minBytes: 1, topics: [], forgottenTopicsData: [] };

/** Produce requests that the test answers, by their value. */
function heldProduces() {
  const waiting = new Map<string, (response: ResponseOf<'Produce'> | null) => void>();
  const Produce = (request: RequestOf<'Produce'>) =>
    new Promise<ResponseOf<'Produce'> | null>((resolve) => waiting.set(sentValue(request), resolve));
  return { waiting, Produce };
}

describe('the order of requests', () => {
  test('Produce requests begin while earlier ones wait, and are answered in their order', async (t) => {
    const { waiting, Produce } = heldProduces();
    const { port } = await kafkaServer(t, { handlers: { Produce } });
    const client = await KafkaClient.connect(port);
    const answers = ['a', 'b', 'c'].map((value) => client.send('Produce', 9, produce(value)));
    await until('all have begun', () => waiting.size === 3);
    assert.deepEqual([...waiting.keys()], ['a', 'b', 'c']);
    waiting.get('c')?.(stored(3));
    waiting.get('b')?.(stored(2));
    waiting.get('a')?.(stored(1));
    const offsets: (number | undefined)[] = [];
    for (const answer of answers)
      offsets.push((await answer()).responses[0]?.partitionResponses[0]?.baseOffset);
    assert.deepEqual(offsets, [1, 2, 3]);
  });

  test('beyond 2 MiB in progress a large Produce request waits, and a small one does not', async (t) => {
    const { waiting, Produce } = heldProduces();
    const { port } = await kafkaServer(t, { handlers: { Produce }, maxPendingBytes: 2 ** 24 });
    const client = await KafkaClient.connect(port);
    const [first, large] = ['a'.repeat(2 ** 21), 'c'.repeat(200_000)];
    for (const value of [first, 'b', large]) client.send('Produce', 9, produce(value));
    await until('two have begun', () => waiting.size >= 2);
    await sleep(100);
    assert.equal(waiting.size, 2);
    waiting.get(first)?.(stored(0));
    await until('the third has begun', () => waiting.has(large));
  });

  test('any other request waits until those before it are answered', async (t) => {
    const { waiting, Produce } = heldProduces();
    const begun: string[] = [];
    let finishFetch = (_: ResponseOf<'Fetch'>): void => {};
    const { port } = await kafkaServer(t, {
      handlers: {
        Produce,
        Fetch: () => {
          begun.push('Fetch');
          return new Promise((resolve) => {
            finishFetch = resolve;
          });
        },
        ListOffsets: () => {
          begun.push('ListOffsets');
          return { topics: [] };
        },
      },
    });
    const client = await KafkaClient.connect(port);
    const answers = [
      client.send('Produce', 9, produce('a')),
      client.send('Fetch', 12, fetch),
      client.send('ListOffsets', 6, { replicaId: -1, isolationLevel: 0, topics: [], timeoutMs: 1 }),
    ];
    await until('the append has begun', () => waiting.size === 1);
    assert.deepEqual(begun, []);
    waiting.get('a')?.(stored(0));
    await answers[0]?.();
    await until('the fetch has begun', () => begun.length === 1);
    finishFetch({ errorCode: 0, responses: [] });
    await answers[1]?.();
    await answers[2]?.();
    assert.deepEqual(begun, ['Fetch', 'ListOffsets']);
  });

  test('a request with acks=0 gets no answer, not even an empty one', async (t) => {
    const { port } = await kafkaServer(t, { handlers: { Produce: () => null } });
    const client = await KafkaClient.connect(port);
    client.send('Produce', 9, produce('a', 0));
    const { clusterId } = await client.ask('Metadata', 9, { topics: [] } as never);
    assert.equal(clusterId, 'test');
  });

  test('a request is taken byte by byte as well as with others at once', async (t) => {
    const values: string[] = [];
    const { port } = await kafkaServer(t, {
      handlers: {
        Produce: (request) => {
          values.push(sentValue(request));
          return stored(values.length);
        },
      },
    });
    const client = await KafkaClient.connect(port);
    const { socket } = client;
    const written: Buffer[] = [];
    const write = socket.write.bind(socket);
    socket.write = (chunk: Buffer) => written.push(chunk) > 0;
    const answers = ['a', 'b', 'c'].map((value) => client.send('Produce', 9, produce(value)));
    const all = Buffer.concat(written);
    for (const byte of all.subarray(0, 90)) {
      write(Buffer.of(byte));
      await new Promise(setImmediate);
    }
    write(all.subarray(90));
    for (const answer of answers) await answer();
    assert.deepEqual(values, ['a', 'b', 'c']);
  });
});

describe('room for appends', () => {
  test('an append waits for room, and goes on when there is some', async (t) => {
    const { port, service } = await kafkaServer(t, { handlers: { Produce: () => stored(0) } });
    const taken = service.admission.enter(1_000_000);
    const answer = (await KafkaClient.connect(port)).send('Produce', 9, produce('a'.repeat(50_000)));
    await until('it waits', () => service.memory.of('appends').arbiter.waitingCount === 1);
    taken.leave();
    await answer();
    await until('its place is free', () => service.memory.heldBytes === 0);
  });

  test('its place is free again after the answer, also if the client has left', async (t) => {
    const { waiting, Produce } = heldProduces();
    const { port, closed, service } = await kafkaServer(t, { handlers: { Produce } });
    const client = await KafkaClient.connect(port);
    client.send('Produce', 9, produce('a'));
    await until('it has begun', () => waiting.size === 1);
    client.socket.destroy();
    await until('the server knows', () => closed.length === 1);
    assert.ok(service.memory.heldBytes > 0);
    waiting.get('a')?.(stored(0));
    await until('its place is free', () => service.memory.heldBytes === 0);
  });

  test('its place is free again if its header is malformed', async (t) => {
    const { port, closed, service } = await kafkaServer(t);
    const client = await KafkaClient.connect(port);
    // The client id announces five bytes, but the frame ends.
    client.socket.write(Buffer.from('0000000a00000009000000010005', 'hex'));
    await client.closed();
    assert.deepEqual([closed, service.memory.heldBytes], [['malformed'], 0]);
    assert.ok(Number.isFinite(service.admission.idleMs), 'it was admitted');
  });
});

test('a Produce request may be many times as large as a batch', async (t) => {
  const { port } = await kafkaServer(t, {
    handlers: { Produce: (request) => stored(sentValue(request).length) },
  });
  const client = await KafkaClient.connect(port);
  const { responses } = await client.ask('Produce', 9, produce('x'.repeat(900_000)));
  assert.equal(responses[0]?.partitionResponses[0]?.baseOffset, 900_000);
});

const joining = (sizeBytes: number) => ({
  groupId: 'group',
  sessionTimeoutMs: 10_000,
  memberId: '',
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: Buffer.alloc(sizeBytes) }],
});

describe('the budget of memory', () => {
  const describing = { groups: Array(20_000).fill('group'), includeAuthorizedOperations: false };

  test('a large request waits for it, and small ones of other clients do not', async (t) => {
    const { port, service } = await kafkaServer(t, {
      handlers: { DescribeGroups: ({ groups }) => ({ groups: [], throttleTimeMs: groups.length }) },
    });
    const taken = service.admission.enter(1_000_000);
    const [client, other] = [await KafkaClient.connect(port), await KafkaClient.connect(port)];
    const answer = client.send('DescribeGroups', 5, describing);
    await until('it waits', () => service.memory.of('appends').arbiter.waitingCount === 1);
    await other.ask('DescribeGroups', 5, { ...describing, groups: ['group'] });
    assert.equal(client.hasMore, false);
    taken.leave();
    assert.equal((await answer()).throttleTimeMs, 20_000);
    assert.equal(service.memory.heldBytes, 0);
  });

  test('members that wait for each other do not hold it', async (t) => {
    let members = 0;
    const JoinGroup = () => new Promise<never>(() => void members++);
    const { port } = await kafkaServer(t, { handlers: { JoinGroup } });
    for (let count = 0; count < 3; count += 1)
      (await KafkaClient.connect(port)).send('JoinGroup', 5, joining(500_000));
    await until('all have joined', () => members === 3);
  });
});

describe('a request that is too large gets an error before its connection is closed', () => {
  const committing = (count: number, committedMetadata: string) => ({
    groupId: 'group',
    topics: [
      {
        name: 'logs',
        topicId: TOPIC.id,
        partitions: Array(count).fill({ partitionIndex: 0, committedOffset: 1, committedMetadata }),
      },
    ],
  });
  for (const [name, version, request, error, line] of [
    ['Produce', 9, produce('x'.repeat(1_000_000)), 'MESSAGE_TOO_LARGE', /bytes; 1000000 are allowed/],
    ['JoinGroup', 5, joining(2 ** 20), 'INVALID_REQUEST', /JoinGroup request has \d+ bytes/],
    ['OffsetCommit', 8, committing(300, 'x'.repeat(4000)), 'INVALID_COMMIT_OFFSET_SIZE', /bytes/],
    [
      'ListGroups',
      4,
      { statesFilter: Array(KAFKA_ELEMENTS_MAX + 1).fill('') },
      'INVALID_REQUEST',
      /more than 50000/,
    ],
  ] as const)
    test(name, async (t) => {
      const { port, closed, lines } = await kafkaServer(t);
      const client = await KafkaClient.connect(port);
      assert.equal(errorNameOf(errorCodeIn(await client.ask(name, version, request))), error);
      await client.closed();
      assert.deepEqual(closed, ['too-large']);
      assert.match(lines[0] ?? '', line);
    });
});

describe('a connection is closed', () => {
  const cases: [what: string, bytes: Buffer, reason: string, line: RegExp][] = [
    ['that speaks HTTP', Buffer.from('GET / HTTP/1.1\r\nHost: x\r\n\r\n'), 'not-kafka', /speaks HTTP/],
    ['that speaks TLS', Buffer.from('16030100f8010000f4', 'hex'), 'not-kafka', /speaks TLS/],
    [
      'with a request that is too large',
      Buffer.from('0fffffff00030009', 'hex'),
      'too-large',
      /268435455 bytes; 1048576 are allowed/,
    ],
    [
      'with too many settings',
      Buffer.from('00100001002c0001', 'hex'),
      'too-large',
      /1048577 bytes; 1048576 are allowed/,
    ],
    ['with a negative length', Buffer.from('ffffffff00030009', 'hex'), 'malformed', /a frame of -1 bytes/],
    [
      'that asks for an unknown API',
      Buffer.from('0000000a007f000000000001ffff', 'hex'),
      'unsupported',
      /asked for the API 127/,
    ],
    [
      'that asks for a version which we do not have',
      Buffer.from('0000000a0001000300000001ffff', 'hex'),
      'unsupported',
      /version 3 of Fetch/,
    ],
  ];
  for (const [what, bytes, reason, line] of cases)
    test(`${what}, and the log says why`, async (t) => {
      const { port, closed, lines } = await kafkaServer(t);
      const client = await KafkaClient.connect(port);
      client.socket.write(bytes);
      await client.closed();
      assert.deepEqual(closed, [reason]);
      assert.match(lines[0] ?? '', line);
    });

  test('whose handler fails', async (t) => {
    const { port, closed, lines } = await kafkaServer(t);
    const client = await KafkaClient.connect(port);
    client.send('Fetch', 12, fetch);
    await client.closed();
    assert.deepEqual(closed, ['failed']);
    assert.match(lines[0] ?? '', /expects no such request/);
  });

  test('that stays idle', async (t) => {
    const { port, closed } = await kafkaServer(t, { bounds: timeouts({ idle: 50 }) });
    await (await KafkaClient.connect(port)).closed();
    assert.deepEqual(closed, ['idle']);
  });

  test('that sends only a part of a request', async (t) => {
    const { port, closed } = await kafkaServer(t, { bounds: timeouts({ 'slow-sender': 50 }) });
    const client = await KafkaClient.connect(port);
    client.socket.write(Buffer.alloc(3));
    await client.closed();
    assert.deepEqual(closed, ['slow-sender']);
  });

  test('whose append finds no room for long', async (t) => {
    const { port, closed, service } = await kafkaServer(t);
    service.memory.arbiters.pollMs = 1;
    service.admission.enter(1_000_000);
    const client = await KafkaClient.connect(port);
    client.send('Produce', 9, produce('a'));
    await client.closed();
    assert.deepEqual(closed, ['overloaded']);
  });

  test('that does not take its answers', async (t) => {
    const batches = Array.from({ length: 64 }, () => Buffer.alloc(1024 * 1024));
    const partition = {
      partitionIndex: 0,
      errorCode: 0,
      highWatermark: 1,
      abortedTransactions: [],
      records: batches,
    };
    const { port, closed } = await kafkaServer(t, {
      handlers: {
        Fetch: () => ({
          errorCode: 0,
          responses: [{ topic: 'logs', topicId: TOPIC.id, partitions: [partition] }],
        }),
      },
      bounds: timeouts({ 'slow-reader': 50 }),
    });
    const client = await KafkaClient.connect(port);
    client.socket.pause();
    client.send('Fetch', 12, fetch);
    await until('it is closed', () => closed.length === 1);
    assert.deepEqual(closed, ['slow-reader']);
  });

  test('when the logger stops: long polls end at once and are answered', async (t) => {
    let hasBegun = false;
    const { port, server } = await kafkaServer(t, {
      handlers: {
        Fetch: (_, { signal }) =>
          new Promise((resolve) => {
            hasBegun = true;
            signal.addEventListener('abort', () => resolve({ errorCode: 0, responses: [] }));
          }),
      },
    });
    const client = await KafkaClient.connect(port);
    const idle = await KafkaClient.connect(port);
    const answer = client.send('Fetch', 12, fetch);
    await until('the long poll has begun', () => hasBegun);
    const closing = server.close(10_000);
    assert.deepEqual((await answer()).responses, []);
    await client.closed();
    await idle.closed();
    await closing;
  });
});

describe('ApiVersions', () => {
  test('tells the versions of every API', async (t) => {
    const { port } = await kafkaServer(t);
    const client = await KafkaClient.connect(port);
    for (const version of [0, 3, 4]) {
      const names = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };
      const { errorCode, apiKeys } = await client.ask('ApiVersions', version, names);
      assert.equal(errorCode, 0);
      assert.equal(apiKeys.length, Object.keys(APIS).length);
      // librdkafka before 2.11.1 compresses only if it finds Produce 0 here.
      assert.deepEqual(apiKeys[0], { apiKey: 0, minVersion: 0, maxVersion: 13 });
    }
  });

  test('of the future is answered in the layout of version 0, with an error and our versions', async (t) => {
    const { port, requests } = await kafkaServer(t);
    const client = await KafkaClient.connect(port);
    client.socket.write(Buffer.from('0000000c0012006300000007000000ff', 'hex'));
    const frame = await client.nextFrame();
    assert.equal(frame.readInt32BE(0), 7);
    assert.equal(frame.readInt16BE(4), 35);
    assert.equal(frame.readInt32BE(6), Object.keys(APIS).length);
    assert.equal(frame.length, 10 + 6 * Object.keys(APIS).length);
    assert.deepEqual(requests, [{ api: 'ApiVersions', error: 'UNSUPPORTED_VERSION' }]);
  });
});

test('pipelined requests wait for a turn of the event loop when its share is spent', async (t) => {
  const { port } = await kafkaServer(t);
  const client = await KafkaClient.connect(port);
  t.mock.method(loopShare, 'spent', () => true);
  const turn = t.mock.method(loopShare, 'turn', () => new Promise<void>((resolve) => setImmediate(resolve)));
  const answers = Array.from({ length: 50 }, () =>
    client.send('ApiVersions', 0, { clientSoftwareName: '', clientSoftwareVersion: '' }),
  );
  for (const answer of answers) await answer();
  assert.equal(turn.mock.callCount(), 50);
});
