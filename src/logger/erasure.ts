// Erasure, as each logger takes part in it: the leader records a request and reports the state, and every logger cleans its own volume
// once it finds the request in the log. docs/internals/storage.md#erasure has the steps.
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import type { ErasureState } from '../contract/index.ts';
import { LoggerError } from '../errors.ts';
import { BEGIN_PACKS, erasureIn, FORMAT, isSetAside, LOG_DIRECTORY, noteErasure } from '../log/index.ts';
import type { Searches } from '../search/index.ts';
import type { Appends, LoggerService } from '../service/index.ts';
import type { Cluster, LoggerContext } from './cluster.ts';

/** Has the id of the last erasure on this volume, which spares a log that is set aside later. */
const ERASED_FILE = 'erased';
/** Every snapshot lists them. */
const TOPICS_MAX = 100;
const NEEDS_PACKS = `erasing needs format ${FORMAT.packs} and does not raise it: a retention.ms for any topic does`;
const IS_DOWN = 'is down, and erases its volume when it returns';
const IS_SILENT = 'does not answer. Before 0.6.0, a logger keeps its index and quarantine until its upgrade';

interface EraserParts extends Pick<Cluster, 'replicated' | 'transport'> {
  readonly context: Pick<LoggerContext, 'config' | 'opened' | 'health'>;
  readonly service: Pick<LoggerService, 'topics'>;
  readonly appends: Pick<Appends, 'command'>;
  readonly searches: Pick<Searches, 'hasErased'>;
}

export function eraserOf({ context, replicated, transport, service, appends, searches }: EraserParts) {
  const { log } = context.opened;
  const { dataDir, id: self } = context.config;
  /** The last erasure that is complete on this volume. */
  let cleanedId = -1;
  transport.calls.serve('has-erased', async (request) => request?.id === cleanedId);
  return {
    /** Erases the records that the topic has lost so far. It need not exist. */
    async begin(name: string): Promise<void> {
      await replicated.confirmLeadership();
      const { committed, atEnd } = log.tables;
      if (committed.format < FORMAT.packs) throw new LoggerError('topics-unsupported', NEEDS_PACKS);
      const nameOf = (number: number): string => (committed.numbered(number) ?? service.topics.default).name;
      const partitions = log.partitions().filter(({ number }) => nameOf(number) === name);
      const starts = Object.fromEntries(partitions.map((one) => [one.id, log.partition(one).first]));
      const others = erasureIn(atEnd)?.topics.filter((topic) => topic.name !== name) ?? [];
      const topics = [...others, { name, at: replicated.commit, starts }].slice(-TOPICS_MAX);
      await appends.command(noteErasure('request', { id: log.end, topics }), BEGIN_PACKS);
    },

    /** Asks every member, so the answer does not depend on who led before. */
    async state(): Promise<ErasureState> {
      await replicated.confirmLeadership();
      const { committed } = log.tables;
      const { id = 0, topics, remaining: inBucket } = erasureIn(committed) ?? {};
      const topic = topics?.at(-1);
      if (topic === undefined) return { topic: null, below: [], pending: [], remaining: [] };
      const pending = committed.bucket !== null && inBucket === undefined ? ['the bucket'] : [];
      const remaining = [...(inBucket ?? [])];
      const connected = transport.connectedIds();
      const ask = async (peer: string): Promise<void> => {
        // A new leader has cleaned its volume as a follower, but not yet the index in the bucket.
        const reply =
          peer === self
            ? id === cleanedId && searches.hasErased(id)
            : transport.calls.call(peer, 'has-erased', { id });
        const isDone = await Promise.resolve(reply).catch(() => null);
        if (isDone === null) remaining.push(`${peer} ${connected.includes(peer) ? IS_SILENT : IS_DOWN}`);
        else if (!isDone) pending.push(peer);
      };
      await Promise.all(Array.from(new Set([...replicated.members.map((one) => one.id), ...connected]), ask));
      pending.sort();
      // The volumes keep their old segments until the bucket has a backup without the erased records.
      const outage = context.health.warnings.find(({ code }) => code === 'bucket-unusable');
      if (outage && pending.length > 0)
        remaining.push(`${pending.splice(0).join(', ')} must wait: ${outage.message}`);
      return { topic: topic.name, below: Object.values(topic.starts), pending, remaining };
    },

    /** Deletes the logs that were set aside, but only once this logger's own log is current and has lost its old segments. */
    async cleanVolume(): Promise<void> {
      const { id = 0, below } = erasureIn(log.tables.committed) ?? {};
      if (below === undefined || id === cleanedId || replicated.catchUp !== 'current') return;
      const segments = await readdir(`${dataDir}/${LOG_DIRECTORY}`);
      if (segments.some((name) => Number.parseInt(name, 10) < below) || !searches.hasErased(id)) return;
      if ((await readFile(`${dataDir}/${ERASED_FILE}`, 'utf8').catch(() => '')) !== String(id)) {
        for (const name of (await readdir(dataDir)).filter(isSetAside))
          await rm(`${dataDir}/${name}`, { recursive: true });
        await writeFile(`${dataDir}/${ERASED_FILE}`, String(id), { flush: true });
      }
      cleanedId = id;
    },
  };
}
