// Opens the logger's data directory on the real disk, measures its syncs, and logs what recovery found.
import { randomUUID } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger as PinoLogger } from 'pino';
import { ConfigError } from '../common/config.ts';
import { NodeDisk, openLog, QUARANTINE_PREFIX, UnknownFormatError } from '../storage/log/index.ts';

export type DataDirectory = Awaited<ReturnType<typeof openLog>>;

export interface DataDirectoryOptions {
  readonly directory: string;
  readonly segmentSizeBytes: number;
  readonly retentionBytes: number;
  readonly out: PinoLogger;
  /** Duration of every fdatasync. */
  readonly onSync: (seconds: number) => void;
  /** The result of opening it. */
  readonly onRecovered: (recovered: Recovered) => void;
  readonly onFatal: (error: Error) => void;
}

const DAMAGE_HINT =
  'This logger repairs it once another member has an intact copy (docs/how-to/runbooks/log-damaged.md)';

export interface Recovered {
  readonly seconds: number;
  readonly tornBytes: number;
  /** Damaged logs in the directory, quarantined now or earlier. */
  readonly quarantines: number;
}

const ROOM_RETRY_MS = 1000;

export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const { directory, segmentSizeBytes, retentionBytes, out, onSync, onRecovered, onFatal } = options;
  const disk = new NodeDisk(onSync);
  const startedMs = performance.now();
  const opened = await openLog({
    disk,
    directory,
    segmentSizeBytes,
    retentionBytes,
    randomUuid: randomUUID,
    onFatal,
    onDamage: ({ message }) =>
      out.error({ event: 'log-damaged', damage: message }, `The log is damaged: ${message}. ${DAMAGE_HINT}`),
    waitForRoom: (signal) => sleep(ROOM_RETRY_MS, undefined, { signal }),
  }).catch((error: unknown) => {
    throw error instanceof UnknownFormatError ? new ConfigError([`DLOG_DATA_DIR: ${error.message}`]) : error;
  });
  const seconds = (performance.now() - startedMs) / 1000;
  const quarantines = (await quarantinesIn(directory)).length;
  onRecovered({ seconds, tornBytes: opened.recovered.tornBytes, quarantines });
  report(opened, directory, out);
  return opened;
}

/** The folders that hold a log that was set aside. */
export const quarantinesIn = async (directory: string): Promise<string[]> =>
  (await readdir(directory)).filter((name) => name.startsWith(QUARANTINE_PREFIX)).sort();

function report({ log, state, recovered }: DataDirectory, directory: string, out: PinoLogger): void {
  const { created, quarantine, tornBytes, oddTail, droppedEpochs } = recovered;
  if (created) out.info(`New data directory ${directory}, uid ${log.uid}`);
  if (quarantine)
    out.error(
      { event: 'quarantine', ...quarantine },
      `The stored log is damaged (${quarantine.reason}). It was moved to quarantine, and this logger starts as the new member ${log.uid}`,
    );
  if (oddTail !== null)
    out.warn(
      { event: 'uncertain' },
      `Recovery truncated ${tornBytes} bytes of unexpected data at the end of the log (${oddTail}). They may have held acknowledged records, which only other members can restore`,
    );
  else if (state.value.uncertain)
    out.warn(
      { event: 'uncertain' },
      'This logger may be missing records that it acknowledged, until it has caught up with a leader',
    );
  if (oddTail === null && (tornBytes > 0 || droppedEpochs > 0))
    out.warn(
      `Recovery truncated ${tornBytes} bytes that were never acknowledged, and dropped ${droppedEpochs} epochs that started after the end of the log`,
    );
}
