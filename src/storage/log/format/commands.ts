// Commands: the records of the internal topic, as JSON. Every field has the format level that introduced it. A logger that
// skipped a field would build other tables than its peers, so one that is not listed here stops it.

import { hasCreateTime, isCompressed, topicOf } from '../../../common/batch/batch.ts';
import { encodeBatch, recordsOf } from '../../../common/batch/records.ts';
import { isObject, whole } from '../../../common/lib/shapes.ts';
import type { GroupCommand } from '../../groups/index.ts';
import { UnknownFormatError } from '../failures.ts';
import { BUCKET_LEVELS, type BucketCommand } from './bucket-state.ts';
import { assertKnownLevel, FORMAT } from './levels.ts';
import { PACK_LEVELS, type PackCommand } from './pack-commands.ts';

export const DEFAULT_TOPIC = 0;
/** Its batches hold commands. It is never served. */
export const INTERNAL_TOPIC = 511;

export { PARTITIONS_MAX } from '../../../common/limits.ts';
export const TOPIC_PARTITIONS_MAX = 510;

/** Names and values of a topic's settings. Null takes one back. */
export type SettingPairs = readonly (readonly [string, string | null])[];

export interface Command extends GroupCommand, PackCommand, BucketCommand {
  /** Raises the level: see `raiseTo`. */
  readonly format?: number;
  /** `numbers` has one for each partition. Stored data: below `FORMAT.partitions`, a topic has `number` instead. */
  readonly create?: {
    readonly name: string;
    readonly number?: number;
    readonly id: string;
    readonly numbers?: readonly number[];
    readonly settings?: SettingPairs;
    /** Whether `message.timestamp.type` is CreateTime while it is not set. */
    readonly createTime?: boolean;
  };
  /** Does nothing unless the topic has `from` partitions. */
  readonly addPartitions?: {
    readonly id: string;
    readonly from: number;
    readonly numbers: readonly number[];
  };
  /** The id is null for the default topic. `replace` takes all other settings back. */
  readonly configure?: {
    readonly id: string | null;
    readonly settings: SettingPairs;
    readonly replace: boolean;
  };
  /** The id of the topic. */
  readonly delete?: string;
  /** With `delete`: generated partitions begin at this topic's end or above from now on, so a reader that returns skips nothing. */
  readonly keepsOffsets?: boolean;
  /** Gives the default topic another name. Groups keep their offsets in it. */
  readonly renameDefault?: { readonly from: string; readonly to: string };
}

/** The command that raises the level. Stored data: that of 0.12.0 also has an empty `deleteGroup`, which deletes no group. */
export const raiseTo = (level: number): Command => ({ format: level });

/** A level for each field of T, also inside lists and unions. The compiler reports a missing one. */
type Levels<T> = [T] extends [readonly (infer Element)[]]
  ? Levels<Element>
  : [T] extends [object]
    ? { readonly [Name in NamesOf<T>]: Levels<NonNullable<FieldOf<T, Name>>> }
    : number;
type NamesOf<T> = T extends unknown ? keyof T : never;
type FieldOf<T, Name> = T extends unknown ? (Name extends keyof T ? T[Name] : never) : never;

const LEVELS: Levels<Command> = {
  format: 2,
  create: { name: 2, number: 2, id: 2, numbers: 4, settings: 4, createTime: 4 },
  addPartitions: { id: 4, from: 4, numbers: 4 },
  configure: { id: 4, settings: 4, replace: 4 },
  delete: 2,
  keepsOffsets: 9,
  renameDefault: { from: 3, to: 3 },
  ...PACK_LEVELS,
  ...BUCKET_LEVELS,
  commitOffsets: { group: 2, offsets: { topic: 2, partition: 4, offset: 2, leaderEpoch: 2, metadata: 2 } },
  deleteOffsets: { group: 2, topics: 2, partitions: { topic: 4, partition: 4 } },
  deleteGroup: 2,
  setMembers: {
    group: 2,
    membership: {
      kind: 2,
      generation: 2,
      epoch: 2,
      protocolType: 2,
      protocol: 2,
      leader: 2,
      members: {
        id: 2,
        instanceId: 2,
        rackId: 2,
        clientId: 2,
        clientHost: 2,
        sessionTimeoutMs: 2,
        rebalanceTimeoutMs: 2,
        metadata: 2,
        assignment: 2,
        topicNames: 2,
        topicRegex: 2,
        assignor: 2,
        epoch: 2,
        previousEpoch: 2,
        target: 2,
        assigned: 2,
        revoking: 2,
      },
    },
  },
};

type LevelTree = number | { readonly [name: string]: LevelTree };

function levelIn(value: unknown, levels: LevelTree): number {
  if (typeof levels === 'number') return levels;
  let level: number = FORMAT.topics;
  for (const one of Array.isArray(value) ? value : [value]) {
    if (!isObject(one)) continue;
    for (const name in one) {
      if (one[name] === undefined) continue;
      if (!Object.hasOwn(levels, name))
        throw new UnknownFormatError(`a command has the unknown field ${JSON.stringify(name.slice(0, 100))}`);
      level = Math.max(level, levelIn(one[name], levels[name] as LevelTree));
    }
  }
  return level;
}

/** Stored data: these settings imply their level. */
function levelOfSetting([name, value]: unknown[]): number {
  if (typeof value !== 'string') return 0;
  if (name === 'budget.bytes' || name === 'budget.topic') return FORMAT.pods;
  if (name === 'otlp.format' && value !== 'json') return FORMAT.pods;
  const keepsRecords =
    name === 'retention.ms' ||
    name === 'retention.bytes' ||
    (name === 'cleanup.policy' && value !== 'delete');
  return keepsRecords ? FORMAT.packs : 0;
}

function levelOfSettings({ create, configure }: Command): number {
  const pairs: unknown = (create ?? configure)?.settings;
  if (!Array.isArray(pairs)) return 0;
  return pairs.filter(Array.isArray).reduce((level, pair) => Math.max(level, levelOfSetting(pair)), 0);
}

function levelOfNumbers({ create, addPartitions }: Command): number {
  const numbers: unknown = (create ?? addPartitions)?.numbers;
  return Array.isArray(numbers) && numbers.some((number) => number > INTERNAL_TOPIC) ? FORMAT.namespaces : 0;
}

/** The level that a log needs for these commands. Throws UnknownFormatError. */
export function levelOfCommands(commands: readonly Command[]): number {
  let level: number = FORMAT.topics;
  for (const command of commands) {
    if (whole(command.format)) level = Math.max(level, command.format);
    assertKnownLevel(level, 'the log');
    level = Math.max(level, levelIn(command, LEVELS), levelOfSettings(command), levelOfNumbers(command));
  }
  return level;
}

/** The level that a log needs for this valid batch. Throws UnknownFormatError. */
export function levelOfBatch(batch: Buffer): number {
  const topic = topicOf(batch);
  if (topic === INTERNAL_TOPIC) return levelOfCommands(parseCommands(batch));
  if (topic > INTERNAL_TOPIC) return FORMAT.namespaces;
  if (hasCreateTime(batch)) return FORMAT.partitions;
  return topic === DEFAULT_TOPIC && !isCompressed(batch) ? FORMAT.plain : FORMAT.topics;
}

/** The batch of a `newSegment` command is smaller. Others are not searched. */
const NEW_SEGMENT_MAX_BYTES = 128;

/** True for the batch of a `newSegment` command. */
export const beginsSegment = (batch: Buffer): boolean =>
  batch.length <= NEW_SEGMENT_MAX_BYTES &&
  topicOf(batch) === INTERNAL_TOPIC &&
  batch.includes('{"newSegment":true}');

/** Encodes commands as a batch for the leader to append. */
export const encodeCommands = (commands: readonly Command[], timestampMs: number): Buffer =>
  encodeBatch(
    commands.map((command) => ({ value: Buffer.from(JSON.stringify(command)) })),
    { timestampMs, producer: null, topic: INTERNAL_TOPIC },
  );

/** The commands of a batch that `levelOfBatch` has accepted. Their values are not checked. */
export function parseCommands(batch: Buffer): Command[] {
  try {
    const commands = Array.from(recordsOf([batch]), ({ value }) => JSON.parse(String(value)));
    if (commands.every(isObject)) return commands;
  } catch (error) {
    if (!(error instanceof RangeError || error instanceof SyntaxError)) throw error;
  }
  throw new UnknownFormatError('a command is not a JSON object');
}
