// The settings by which each member would delete records, as their profiles announce them. storage/cleaner/policy.ts combines them.
import { hash } from 'node:crypto';
import { BUCKET_OFF, type LoggerConfig } from '../../common/config.ts';
import { MEMBERS_MAX } from '../../common/limits.ts';
import type { Profile } from '../../consensus/peers/index.ts';
import { majorityOf } from '../../consensus/replica/index.ts';
import type { KeepSettings, MemberSettings } from '../../storage/cleaner/index.ts';

export const digestOf = (value: unknown): string => hash('sha256', JSON.stringify(value), 'base64url');

/** `url` is that of its bucket, which a restore may have named too. */
export const keepSettingsOf = (
  config: LoggerConfig,
  url: string | undefined,
  env: NodeJS.ProcessEnv,
): KeepSettings => ({
  maxBytes: config.retentionBytes,
  maxAgeMs: config.retentionMs,
  bucketAgeMs: config.bucketRetentionMs,
  historyMs: config.bucketHistoryMs,
  bucket: url ? 'set' : config.bucketUrl === BUCKET_OFF ? 'off' : 'none',
  ...(url && { store: digestOf([url, env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL || '']) }),
});

export class MemberProfiles {
  readonly #id: string;
  readonly #members: () => readonly string[];
  /** The last profile of each logger, by id, oldest first. */
  readonly #profiles = new Map<string, Profile>();

  constructor(id: string, members: () => readonly string[]) {
    this.#id = id;
    this.#members = members;
  }

  heard(id: string, profile: Profile): void {
    this.#profiles.delete(id);
    this.#profiles.set(id, profile);
    const stale = [...this.#profiles.keys()].filter((one) => one !== this.#id);
    for (const one of stale.slice(0, -2 * MEMBERS_MAX)) this.#profiles.delete(one);
  }

  /** Of each member; undefined if it has not been connected since this logger started. */
  get #all(): (Profile | undefined)[] {
    return this.#members().map((id) => this.#profiles.get(id));
  }

  isMajority(has: (profile: Profile) => boolean): boolean {
    return this.#all.filter((profile) => profile && has(profile)).length >= majorityOf(this.#all.length);
  }

  /** The `DLOG_DEFAULT_PARTITIONS` of a majority, so that a new topic does not depend on who leads; `own` if no majority agrees. */
  defaultPartitions(own: number): number {
    const values = this.#all.map((profile) => profile?.partitions);
    return values.find((value) => value && this.isMajority(({ partitions }) => partitions === value)) ?? own;
  }

  get keepSettings(): MemberSettings[] {
    return this.#all.map((profile) => profile?.keeps ?? 'unheard');
  }
}
