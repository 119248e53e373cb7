// The name of the default topic, on which all loggers agree whatever their own settings say. Followers use the leader's name.
// The leader changes it once a majority of the members is set to another one, so a rolling restart renames it once.
//
// The first name is not in the log. A rename is a command: it must be ordered with the creation of topics, and it takes the groups'
// offsets along.
import { LRUCache } from 'lru-cache';
import { messageOf } from '../../common/errors.ts';
import { MEMBERS_MAX } from '../../common/limits.ts';
import type { DefaultName, Profile } from '../../consensus/peers/index.ts';
import { majorityOf } from '../../consensus/replica/index.ts';
import type { LogTables } from '../../storage/log/index.ts';
import type { PeerNotes } from './peer-notes.ts';

/** Leaves room for loggers that are no members. */
const PROFILES_MAX = 2 * MEMBERS_MAX;

export interface DefaultTopicParts {
  readonly id: string;
  /** DLOG_KAFKA_TOPIC or DLOG_CLUSTER. */
  readonly setting: string;
  readonly idOf: (name: string) => string;
  readonly tables: Pick<LogTables, 'committed' | 'atEnd'>;
  readonly notes: Pick<PeerNotes, 'value' | 'set'>;
  /** Ids. */
  readonly members: () => readonly string[];
  readonly leader: () => string | null;
  /** Appends the command, and resolves when it is committed. */
  readonly rename: (to: string) => Promise<void>;
  /** Tells the other loggers. */
  readonly announce: (defaultName: DefaultName) => void;
  /** Called once for each new reason why this logger's setting is not in force. */
  readonly warn: (text: string) => void;
}

export class DefaultTopic {
  readonly #parts: DefaultTopicParts;
  /** The last profile of each logger, by id, oldest first. */
  readonly #profiles = new LRUCache<string, Profile>({ max: PROFILES_MAX });
  #known = { name: '', id: '' };
  #isRenaming = false;
  #failure: string | null = null;
  #warned: string | null = null;

  constructor(parts: DefaultTopicParts) {
    this.#parts = parts;
  }

  /** Never the name of another topic, not even before this logger has heard from a leader. */
  get name(): string {
    const { tables, notes, setting } = this.#parts;
    let name = tables.committed.defaultName ?? notes.value.defaultName?.name ?? setting;
    for (let count = 1; tables.atEnd.named(name) !== undefined; count += 1) name = `default-${count}`;
    return name;
  }

  get id(): string {
    const { name } = this;
    if (name !== this.#known.name) this.#known = { name, id: this.#parts.idOf(name) };
    return this.#known.id;
  }

  heard(id: string, profile: Profile): void {
    this.#profiles.set(id, profile);
    if (this.#parts.notes.value.defaultName === null && profile.defaultName) this.#adopt(profile.defaultName);
    this.update();
  }

  /** Call it when the leader has changed, and every second. */
  update(): void {
    const { id, leader: leaderOf } = this.#parts;
    const leader = leaderOf();
    if (leader === null) return;
    const leaders = this.#profiles.get(leader)?.defaultName;
    if (leader === id) this.#lead();
    else if (leaders) this.#adopt(leaders);
    this.#explain();
  }

  #lead(): void {
    const { tables, notes, members } = this.#parts;
    const settings = this.#settings();
    const wanted = mostWanted(settings, majorityOf(members().length));
    // Stored data: 0.1.0 stored no name. Its groups most likely used the one of the majority, so there is nothing to move.
    const wasAgreed = tables.committed.defaultName !== null || (notes.value.defaultName?.isAgreed ?? false);
    const isAgreed = wasAgreed || wanted !== null || settings.length === members().length;
    const name = wanted !== null && tables.atEnd.named(wanted) === undefined ? wanted : this.name;
    const needsCommand = name !== this.name && wasAgreed;
    this.#adopt({ name: needsCommand ? this.name : name, isAgreed });
    if (needsCommand) void this.#rename(name);
    else this.#failure = null;
  }

  /** Of the members that have told theirs. */
  #settings(): string[] {
    const { id, setting, members } = this.#parts;
    return members().flatMap((one) => (one === id ? setting : (this.#profiles.get(one)?.topicSetting ?? [])));
  }

  async #rename(to: string): Promise<void> {
    if (this.#isRenaming) return;
    this.#isRenaming = true;
    try {
      await this.#parts.rename(to);
      this.#adopt({ name: this.name, isAgreed: true });
    } catch (error) {
      this.#failure = messageOf(error);
    } finally {
      this.#isRenaming = false;
    }
  }

  #adopt({ name, isAgreed }: DefaultName): void {
    const { notes, announce } = this.#parts;
    const former = notes.value.defaultName;
    if (former?.name === name && former.isAgreed === isAgreed) return;
    notes.set({ defaultName: { name, isAgreed } });
    announce({ name, isAgreed });
  }

  #explain(): void {
    const { setting, warn } = this.#parts;
    const reason = setting === this.name ? null : this.#whyNotInForce();
    if (reason !== null && reason !== this.#warned)
      warn(
        `The default topic is named ${this.name}, not ${setting} as DLOG_KAFKA_TOPIC or DLOG_CLUSTER says: ${reason}`,
      );
    this.#warned = reason;
  }

  /** Null while the leader is about to rename it. */
  #whyNotInForce(): string | null {
    const { id, setting, tables, members, leader } = this.#parts;
    if (tables.atEnd.named(setting) !== undefined) return `there is already a topic ${setting}`;
    if (mostWanted(this.#settings(), majorityOf(members().length)) !== setting)
      return 'it is renamed once a majority of the members has this setting';
    return leader() === id ? this.#failure : null;
  }
}

const mostWanted = (settings: readonly string[], majority: number): string | null =>
  settings.find((name) => settings.filter((other) => other === name).length >= majority) ?? null;
