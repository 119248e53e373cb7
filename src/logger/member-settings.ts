// The settings by which each member would delete records, as their profiles announce them. cleaner/policy.ts combines them.
import type { KeepSettings, MemberSettings } from '../cleaner/index.ts';
import { BUCKET_OFF, type LoggerConfig } from '../config.ts';
import { MEMBERS_MAX } from '../limits.ts';
import type { Profile } from '../peers/index.ts';

/** `hasBucket`: also true if only a restore has named one. */
export const keepSettingsOf = (config: LoggerConfig, hasBucket: boolean): KeepSettings => ({
  maxBytes: config.retentionBytes,
  maxAgeMs: config.retentionMs,
  bucketAgeMs: config.bucketRetentionMs,
  historyMs: config.bucketHistoryMs,
  bucket: hasBucket ? 'set' : config.bucketUrl === BUCKET_OFF ? 'off' : 'none',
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
  get all(): (Profile | undefined)[] {
    return this.#members().map((id) => this.#profiles.get(id));
  }

  get keepSettings(): MemberSettings[] {
    return this.all.map((profile) => (profile === undefined ? 'unheard' : (profile.keeps ?? 'older')));
  }
}
