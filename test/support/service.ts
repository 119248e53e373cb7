// The real service on a given log and driver. The parts that only a whole logger has (Consul, label, statistics) are neutral.
import { encodeBatch, type ProducerStamp, type RecordInput } from '../../src/common/batch/index.ts';
import { LoggerError } from '../../src/common/errors.ts';
import { realClock } from '../../src/common/lib/clock.ts';
import { remoteShareOf } from '../../src/pod-logs/topics/remote-share.ts';
import { Appends, type AppendsParts, type PartitionLog } from '../../src/storage/operations/index.ts';
import { Service, type ServiceParts } from '../../src/storage/operations/service.ts';
import { randomTopicId } from '../../src/storage/operations/topics.ts';

export const serviceOn = (
  parts: Pick<ServiceParts, 'log' | 'replicated'> & Partial<ServiceParts & AppendsParts>,
): Service => {
  const all = {
    id: 'logger-0',
    uid: 'uid-0',
    cluster: 'test',
    version: '1.2.3',
    clock: realClock,
    calls: { serve() {}, call: () => Promise.reject(new LoggerError('no-leader')) },
    limits: { maxPendingRequests: 1000, maxPendingBytes: 2 ** 20, appendTimeoutMs: 5000 },
    defaultTopic: { name: 'test', id: 'test' },
    newTopicId: randomTopicId,
    shareOf: remoteShareOf,
    defaultPartitions: () => 1,
    autoCreateTopics: false,
    warn() {},
    format: () => parts.log.tables.atEnd.format,
    formatObstacle: () => null,
    budgetProblem: () => null,
    operator: { wanted: null, setWantedMembers() {}, async rebuildRegister() {} },
    recent: { since: () => ({ intervalMs: 2000, maxSamples: 300, samples: [] }) },
    members: () => parts.replicated.members,
    history: { epochs: async () => [] },
    registerReadable: () => true,
    consul: () => ({ reachable: true, address: null, error: null }),
    label: () => ({ enabled: false, wanted: 'leader', observed: null, inSync: true, error: null }),
    damage: () => null,
    warnings: () => [],
    onAppended() {},
    onRead() {},
    lackOfRoom: () => null,
    ...parts,
  } satisfies Omit<ServiceParts, 'appends'> & AppendsParts;
  return new Service({ appends: new Appends(all), ...all });
};

export const offered = (records: readonly RecordInput[], producer: ProducerStamp | null) => ({
  bytes: encodeBatch(records, { timestampMs: 0, producer }),
  count: records.length,
  producer,
});

export const appendTo = (
  partition: PartitionLog,
  records: readonly RecordInput[],
  producer: ProducerStamp | null = null,
) => partition.appendBatch(offered(records, producer));
