import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Tokens } from '../../../../src/common/security/index.ts';
import {
  ELECTION_HOLD_MS,
  ElectionHold,
  PING_WAIT_MS,
  type PingLeader,
} from '../../../../src/interfaces/kafka/election-hold.ts';
import { KAFKA_ERRORS } from '../../../../src/interfaces/kafka/errors.ts';
import type { RequestOf } from '../../../../src/interfaces/kafka/wire/schema.ts';
import { Admission } from '../../../../src/storage/operations/admission.ts';
import { KafkaClient } from '../../../support/kafka-client.ts';
import { kafkaServer, type TestServerOptions, TOPIC } from '../../../support/kafka-server.ts';
import { until } from '../../../support/until.ts';

/** A hold whose timers the test runs. */
function holdWithTimers(pingLeader: PingLeader = () => null) {
  const timers = new Set<{ readonly ms: number; readonly run: () => void }>();
  const hold = new ElectionHold(
    {
      after(ms, run) {
        const timer = { ms, run };
        timers.add(timer);
        return () => void timers.delete(timer);
      },
    },
    pingLeader,
  );
  const expire = (): void => {
    for (const { run } of timers) run();
  };
  return { hold, timers, expire };
}

describe('the hold', () => {
  test('lasts from the loss of the leader until the next one is known', async () => {
    const { hold, timers } = holdWithTimers();
    hold.set(true);
    assert.equal(hold.ended, null);
    hold.set(false);
    const { ended } = hold;
    assert.notEqual(ended, null);
    hold.set(true);
    await ended;
    assert.deepEqual([hold.ended, timers.size], [null, 0]);
  });

  test('ends at its deadline, and only the loss of another leader begins a new one', () => {
    const { hold, timers, expire } = holdWithTimers();
    hold.set(false);
    hold.set(false);
    assert.deepEqual(
      [...timers].map(({ ms }) => ms),
      [ELECTION_HOLD_MS],
    );
    expire();
    hold.set(false);
    assert.equal(hold.ended, null);
    hold.set(true);
    hold.set(false);
    assert.notEqual(hold.ended, null);
  });
});

/** Pings that the test ends. */
function openPings() {
  const pings: PromiseWithResolvers<null>[] = [];
  const pingLeader: PingLeader = () => {
    const ping = Promise.withResolvers<null>();
    pings.push(ping);
    return ping.promise;
  };
  return { pings, pingLeader };
}

describe('the ping', () => {
  test('is shared by the requests that wait, and a later request sends another', async () => {
    const { pings, pingLeader } = openPings();
    const { hold, timers } = holdWithTimers(pingLeader);
    const waiting = [hold.confirmed(), hold.confirmed()];
    assert.equal(pings.length, 1);
    pings[0]?.resolve(null);
    await Promise.all(waiting);
    assert.equal(timers.size, 0);
    void hold.confirmed();
    assert.equal(pings.length, 2);
  });

  test('that is overdue delays no further request', async () => {
    const { pings, pingLeader } = openPings();
    const { hold, timers, expire } = holdWithTimers(pingLeader);
    const first = hold.confirmed();
    assert.deepEqual(
      [...timers].map(({ ms }) => ms),
      [PING_WAIT_MS],
    );
    expire();
    await first;
    await hold.confirmed();
    assert.equal(pings.length, 1);
  });

  test('is not needed on the leader', () => {
    assert.equal(holdWithTimers().hold.confirmed(), null);
  });
});

const metadata = {
  topics: [{ name: TOPIC.name }],
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
};

/** A server that has just lost its leader. */
async function duringElection(t: { after(end: () => unknown): void }, options: TestServerOptions = {}) {
  const server = await follower(t, options);
  server.lose();
  return server;
}

/** A server whose leader the test changes. */
async function follower(t: { after(end: () => unknown): void }, options: TestServerOptions = {}) {
  const { pings, pingLeader } = openPings();
  let leader: { id: string; epoch: number } | null = { id: 'logger-1', epoch: 3 };
  const { hold, expire } = holdWithTimers(() => leader && pingLeader());
  const served = await kafkaServer(t, { ...options, election: hold, leader: () => leader });
  return {
    ...served,
    pings,
    expire,
    lose(): void {
      leader = null;
      hold.set(false);
    },
    elect(id: string, epoch: number): void {
      leader = { id, epoch };
      hold.set(true);
    },
    /** Connects a client, and resolves once the server has read the requests that `send` wrote. */
    async arrived<Sent>(send: (client: KafkaClient) => Sent): Promise<Sent> {
      const client = await KafkaClient.connect(served.port);
      // One write: the answer to the first request shows that the others have arrived.
      client.socket.cork();
      const versions = client.send('ApiVersions', 0, {});
      const sent = send(client);
      client.socket.uncork();
      await versions();
      return sent;
    },
  };
}

describe('requests during an election', () => {
  test('the first answers to Metadata and FindCoordinator name the new leader', async (t) => {
    const { arrived, elect, requests } = await duringElection(t);
    const topics = await arrived((client) => client.send('Metadata', 9, metadata));
    const coordinator = await arrived((client) =>
      client.send('FindCoordinator', 3, { key: 'group', keyType: 0, coordinatorKeys: [] }),
    );
    assert.deepEqual(
      requests.map(({ api }) => api),
      ['ApiVersions', 'ApiVersions'],
    );
    elect('logger-1', 4);
    const partition = (await topics()).topics[0]?.partitions[0];
    assert.deepEqual([partition?.errorCode, partition?.leaderId, partition?.leaderEpoch], [0, 1, 4]);
    const { errorCode, nodeId } = await coordinator();
    assert.deepEqual([errorCode, nodeId], [0, 1]);
  });

  test('a client that notices the loss before this logger also gets the new leader', async (t) => {
    const { arrived, pings, lose, elect } = await follower(t);
    const topics = await arrived((client) => client.send('Metadata', 9, metadata));
    const coordinator = await arrived((client) =>
      client.send('FindCoordinator', 3, { key: 'group', keyType: 0, coordinatorKeys: [] }),
    );
    assert.equal(pings.length, 1);
    pings[0]?.reject(new Error('the connection broke'));
    lose();
    // Time in which a request that is no longer held would be answered.
    await arrived(() => null);
    elect('logger-0', 4);
    assert.deepEqual([(await topics()).controllerId, (await coordinator()).nodeId], [0, 0]);
  });

  test('appends are neither admitted nor begun before the election ends, and keep their order', async (t) => {
    const steps: string[] = [];
    const Produce = ({ topicData }: RequestOf<'Produce'>) => {
      steps.push(String(topicData[0]?.partitionData[0]?.records));
      return null;
    };
    const { begin } = Admission.prototype;
    t.mock.method(Admission.prototype, 'begin', function (this: Admission) {
      steps.push('admitted');
      return begin.call(this);
    });
    const { arrived, elect } = await duringElection(t, { handlers: { Produce } });
    const append = (client: KafkaClient, value: string) =>
      client.send('Produce', 9, {
        acks: 0,
        timeoutMs: 1_000,
        topicData: [{ name: TOPIC.name, partitionData: [{ index: 0, records: [Buffer.from(value)] }] }],
      });
    const client = await arrived((client) => {
      append(client, 'a');
      append(client, 'b');
      return client;
    });
    assert.equal(steps.length, 0);
    elect('logger-0', 4);
    append(client, 'c');
    await until('all have begun', () => steps.includes('c'));
    assert.deepEqual(steps, ['admitted', 'a', 'admitted', 'b', 'admitted', 'c']);
  });

  test('after the deadline, held and new requests are answered without a leader', async (t) => {
    const { arrived, expire } = await duringElection(t);
    const held = await arrived((client) => client.send('Metadata', 9, metadata));
    expire();
    const later = await arrived((client) => client.send('Metadata', 9, metadata));
    for (const answer of [held, later])
      assert.equal((await answer()).topics[0]?.partitions[0]?.errorCode, KAFKA_ERRORS.LEADER_NOT_AVAILABLE);
  });

  test('a client can log in', async (t) => {
    const token = 'r'.repeat(32);
    const tokens = new Tokens([{ token, role: 'read' }]);
    const { port } = await duringElection(t, { tokens: () => tokens });
    const client = await KafkaClient.connect(port);
    await client.ask('SaslHandshake', 1, { mechanism: 'PLAIN' });
    const { errorCode } = await client.ask('SaslAuthenticate', 2, { authBytes: Buffer.from(`\0\0${token}`) });
    assert.equal(errorCode, 0);
  });

  test('a held request does not delay the shutdown', async (t) => {
    const { arrived, server, closed } = await duringElection(t);
    const answer = await arrived((client) => client.send('Metadata', 9, metadata));
    const closing = server.close(60_000);
    assert.deepEqual(closed, ['shutdown']);
    await closing;
    await assert.rejects(answer(), /the connection was closed/);
  });
});
