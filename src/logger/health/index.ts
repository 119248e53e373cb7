// Connects the checks of health to the parts of a logger.
import type { Status } from '../../common/contract/index.ts';
import { segmentSizeOf } from '../../common/limits.ts';
import type { Service } from '../../storage/operations/index.ts';
import type { LoggerContext } from '../cluster.ts';
import { quarantinesIn } from '../data-directory.ts';
import type { ReplicationDriver } from '../driver/index.ts';
import { fileSystemOf } from '../metrics/gauges.ts';
import { clusterChecks, mayBeNew, shortageCheck, volumeChecks } from './checks.ts';

/** Returns the work of each second. */
export function checkHealth(
  { config, opened, grace, health }: LoggerContext,
  service: Pick<Service, 'cluster' | 'topics'>,
  replicated: Pick<ReplicationDriver, 'state'>,
): () => Promise<void> {
  const { id, dataDir, retentionBytes } = config;
  // Only a start sets a log aside, so the directory need not be listed again once it has none.
  let quarantines: readonly string[] | null = null;
  health.add(
    ...clusterChecks({
      status: () => service.cluster.status(),
      isAssembling: () => grace.isRunning && mayBeNew(replicated.state),
    }),
    shortageCheck(service.topics),
    ...volumeChecks({
      id,
      log: opened.log,
      maxLogBytes: retentionBytes === 0 ? Number.POSITIVE_INFINITY : retentionBytes + segmentSizeOf(config),
      disk: () => fileSystemOf(dataDir),
      async quarantines() {
        if (quarantines?.length !== 0) quarantines = await quarantinesIn(dataDir);
        return quarantines;
      },
    }),
  );
  return () => {
    if (grace.isRunning && isWhole(service.cluster.status(), config.peers.length)) grace.end();
    return health.look();
  };
}

const isWhole = ({ leader, consul, members }: Status, configured: number): boolean =>
  leader !== null && consul.reachable && members.filter(({ connected }) => connected).length >= configured;
