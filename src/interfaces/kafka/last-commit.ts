// Java's consumer commits all its positions every five seconds, also when it is idle. A connection keeps its last large OffsetCommit,
// so the same bytes are not decoded, checked and answered partition by partition again. The coordinator still gets all the offsets.

import type { Account } from '../../common/memory/memory-budget.ts';
import type { Permissions } from '../../common/security/index.ts';
import type { CommittedOffset } from '../../storage/groups/index.ts';
import type { ServedTopic } from '../../storage/operations/index.ts';
import type { RequestHeader } from './wire/codec.ts';
import type { RequestOf } from './wire/schema.ts';

const OFFSET_BYTES = 96;
/** A response begins with its length and its correlation id. */
const CORRELATION_ID_AT = 4;
const HEAD_BYTES = 8;

/** All that decides whether the partitions of a commit are accepted. */
export interface CommitInput extends Pick<RequestHeader, 'version' | 'body'> {
  /** The same array until a topic changes. */
  readonly topics: readonly ServedTopic[];
  readonly permissions: Permissions;
}

/** A commit that had no error. */
interface Accepted extends CommitInput {
  /** With only its first partition, whose answer shows a refusal of the coordinator. */
  readonly request: RequestOf<'OffsetCommit'>;
  readonly offsets: readonly CommittedOffset[];
  /** The whole frame. */
  readonly response: Buffer;
}

/** The offsets' metadata is in memory as bytes and as strings. */
const bytesOf = ({ body, offsets, response, topics }: Accepted): number =>
  3 * body.length + response.length + OFFSET_BYTES * offsets.length + 8 * topics.length;

export class LastCommit {
  readonly #account: Account;
  #accepted: Accepted | null = null;

  constructor(account: Account) {
    this.#account = account;
  }

  repeatedBy({ version, body, topics, permissions }: CommitInput): Accepted | null {
    const last = this.#accepted;
    if (last?.version !== version || last.topics !== topics) return null;
    return last.body.equals(body) && permissions.includes(last.permissions) ? last : null;
  }

  /** Takes the whole request. Keeps nothing if there is no room. */
  keep(accepted: Accepted): void {
    this.forget();
    const first = accepted.request.topics.find(({ partitions }) => partitions.length > 0);
    if (first === undefined || !this.#account.hasRoom(bytesOf(accepted))) return;
    const topics = [{ ...first, partitions: first.partitions.slice(0, 1) }];
    this.#accepted = { ...accepted, request: { ...accepted.request, topics } };
    this.#account.add(bytesOf(accepted));
  }

  forget(): void {
    if (this.#accepted !== null) this.#account.leave(bytesOf(this.#accepted));
    this.#accepted = null;
  }
}

export function withCorrelationId(response: Buffer, correlationId: number): readonly Buffer[] {
  const head = Buffer.from(response.subarray(0, HEAD_BYTES));
  head.writeInt32BE(correlationId, CORRELATION_ID_AT);
  return [head, response.subarray(HEAD_BYTES)];
}
