// Consumer groups of real clients read through upgrades and failovers. The verifier of `dlog verify` checks what they got.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { type HistoryLine, load, reportText } from '../../src/tools/verify/index.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { textOf, verifyText } from '../support/history.ts';
import { lastRelease } from '../support/releases.ts';
import { CLIENTS, type KafkaClient, Running } from './client.ts';
import { readersOf } from './history.ts';
import { KafkaStack } from './stack.ts';

const GROUP = 'billing';
const RECORDS_PER_SECOND = 50;
const RECORDS_BETWEEN_FAULTS = 50;
const PROGRESS_MS = 90_000;
const consul = sharedConsul();

/** A line that a member has printed, as a line of a history. */
function callOf(process: string, call: number, line: string): HistoryLine {
  const [type, startMs, endMs, offset, detail, value = ''] = line.split(' ');
  // The clients round their times down.
  const common = { process, call, group: GROUP, start: Number(startMs), end: Number(endMs) + 1 };
  if (type === 'commit')
    return { ...common, type, offset: Number(offset), outcome: detail === 'ok' ? 'ok' : 'unknown' };
  const records = [[Number(offset), value, Number(detail)] as const];
  return {
    ...common,
    type: 'read',
    outcome: 'ok',
    logger: 'kafka',
    consistency: 'local',
    offset: 0,
    records,
    commit: null,
  };
}

async function throughFaults(t: TestContext, client: KafkaClient, protocol: string): Promise<void> {
  await client.program();
  const stack = await KafkaStack.start(t, { consul: consul(), firstMain: (await lastRelease()).logger });
  const { loggers, target } = stack;
  const ending = new AbortController();
  t.after(() => ending.abort());
  const history: string[] = [];
  const sink = { write: (text: string) => void history.push(text), close: () => {} };
  const loading = load(
    { ...readersOf(loggers.apis), producers: 1, rate: RECORDS_PER_SECOND },
    sink,
    ending.signal,
  );
  const calls: HistoryLine[] = [];
  const join = async (name: string): Promise<Running> => {
    const member = await Running.start(client, ['group', target.bootstrap, target.topic, GROUP, protocol]);
    member.onLine((line) => calls.push(callOf(name, calls.length, line)));
    t.after(() => member.stop());
    return member;
  };
  const progressAfter = async (what: string, fault: Promise<unknown>): Promise<void> => {
    await fault;
    const goal =
      ((await (await loggers.inSync()).status())?.offsets.commit ?? Number.NaN) + RECORDS_BETWEEN_FAULTS;
    const isPast = (call: HistoryLine) =>
      call.type === 'commit' && call.outcome === 'ok' && call.offset >= goal;
    await eventually(`the group commits after ${what}`, () => calls.some(isPast), PROGRESS_MS);
  };

  const first = await join('first');
  await progressAfter('an upgrade from the last release', stack.restartAll());
  await progressAfter('a second member joined', join('second'));
  await progressAfter('the leader was killed', stack.restartLeader('SIGKILL'));
  await progressAfter('a transfer', stack.transfer());
  await progressAfter('a rolling restart', stack.restartAll());
  await progressAfter('the first member left', first.stop('SIGTERM'));
  ending.abort();
  await loading;

  const report = await verifyText(history.join('') + textOf(calls));
  assert.equal(report.verdict, 'valid', reportText(report));
  const offsets = calls.flatMap((call) =>
    call.type === 'read' ? call.records.map(([offset]) => offset) : [],
  );
  t.diagnostic(
    `${offsets.length} records were read, ${offsets.length - new Set(offsets).size} of them again`,
  );
}

for (const client of CLIENTS.filter(({ name }) => name === 'Java' || name === 'franz-go'))
  for (const protocol of ['classic', 'consumer'])
    test(`a group of ${client.name} (${protocol}) skips nothing and is never rewound`, (t) =>
      throughFaults(t, client, protocol));

test("Java's consumers change their protocol and back, one at a time, and skip nothing", async (t) => {
  const [topic, partitions] = ['orders', [0, 1, 2]];
  const java = CLIENTS.find(({ name }) => name === 'Java') as KafkaClient;
  await java.program();
  const stack = await KafkaStack.start(t, { consul: consul() });
  const { bootstrap } = stack.target;
  const kafka = new Kafka({
    brokers: bootstrap.split(','),
    logLevel: logLevel.NOTHING,
    retry: { retries: 20, maxRetryTime: 500 },
  });
  await using ends = new AsyncDisposableStack();
  const admin = ends.adopt(kafka.admin(), (one) => one.disconnect());
  await admin.createTopics({ topics: [{ topic, numPartitions: partitions.length }] });
  const producer = ends.adopt(kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner }), (one) =>
    one.disconnect(),
  );
  await producer.connect();
  const sent: string[] = [];
  const read = new Set<string>();
  const join = async (protocol: string) => {
    const running = await Running.start(java, ['group', bootstrap, topic, GROUP, protocol]);
    const member = { records: 0, stop: () => running.stop('SIGTERM') };
    ends.defer(() => running.stop());
    running.onLine((line) => {
      if (!line.startsWith('read ')) return;
      read.add(line.split(' ').at(-1) as string);
      member.records += 1;
    });
    return member;
  };
  const allRead = async (what: string, ...members: { records: number }[]): Promise<void> => {
    for (const member of members) member.records = 0;
    const sendsOn = async (): Promise<boolean> => {
      const messages = partitions.map((partition) => ({ partition, value: `${sent.length + partition}` }));
      await producer.send({ topic, messages });
      sent.push(...messages.map(({ value }) => value));
      return members.every(({ records }) => records > 0);
    };
    await eventually(`each member reads ${what}`, sendsOn, PROGRESS_MS);
    await eventually(`all is read ${what}`, () => sent.every((value) => read.has(value)), PROGRESS_MS);
  };

  const old = await join('classic');
  await allRead('at first', old);
  const modern = await join('consumer');
  await allRead('with both protocols', old, modern);
  await stack.restartLeader('SIGKILL');
  await allRead('after a failover', old, modern);
  await old.stop();
  await allRead('after the upgrade', modern);
  const returned = await join('classic');
  await allRead('during the downgrade', modern, returned);
  await modern.stop();
  await allRead('after the downgrade', returned);
  // DescribeGroups knows only classic groups.
  const isClassic = async () => (await admin.describeGroups([GROUP])).groups[0]?.state === 'Stable';
  await eventually('the group is classic again', isClassic, PROGRESS_MS);
});
