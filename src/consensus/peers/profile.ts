// What a logger tells the others about its version, its default topic and its retention. It is part of the hello, and a keepalive
// carries each change.
import {
  type FieldsOf,
  flag,
  object,
  oneOf,
  optional,
  positive,
  text,
  whole,
} from '../../common/lib/shapes.ts';

export interface DefaultName {
  readonly name: string;
  /** False while it is only the setting of one logger. */
  readonly isAgreed: boolean;
}

export interface Profile {
  /** The highest format level that it reads. */
  readonly maxFormat: number;
  /** The name that its settings give the default topic. */
  readonly topicSetting: string;
  /** The name in force. Absent until it has led or heard of one. */
  readonly defaultName?: DefaultName;
  /** A digest of the topics that it declares with settings. */
  readonly declares?: string;
  /** Its `DLOG_DEFAULT_PARTITIONS`. */
  readonly partitions: number;
  /** The variables by which it would delete records: see storage/cleaner/policy.ts. */
  readonly keeps: Readonly<Record<'maxBytes' | 'maxAgeMs' | 'bucketAgeMs' | 'historyMs', number>> & {
    readonly bucket: 'none' | 'set' | 'off';
    readonly store?: string;
  };
}

export const isDefaultName = object({ name: text, isAgreed: flag }) as (
  value: unknown,
) => value is DefaultName;

const PROFILE: FieldsOf<Profile> = {
  maxFormat: positive,
  topicSetting: text,
  defaultName: optional(isDefaultName),
  declares: optional(text),
  partitions: positive,
  keeps: object({
    maxBytes: whole,
    maxAgeMs: whole,
    bucketAgeMs: whole,
    historyMs: whole,
    bucket: oneOf('none', 'set', 'off'),
    store: optional(text),
  }),
};

export const isProfile = object(PROFILE) as (value: unknown) => value is Profile;
