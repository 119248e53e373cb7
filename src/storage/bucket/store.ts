// A bucket, as far as a logger needs one. s3-store.ts implements it, and the simulation replaces it.
import { LoggerError } from '../../common/errors.ts';

export interface Range {
  readonly at: number;
  readonly size: number;
}

/**
 * The objects below one URL; keys are relative to it. Calls reject with `bucket-unavailable`. A put or a removal that was
 * rejected may still happen, at any later time.
 */
export interface Store {
  readonly url: string;
  /** Whether the bucket is known to have versioning, enabled or suspended. A removal before the call may show that without a permission. */
  isVersioned?(): Promise<boolean>;
  /** Resolves once the bucket has the object and has confirmed its checksum. Nobody sees a part of it. After that, `bytes` may be reused. */
  put(key: string, bytes: Buffer): Promise<void>;
  /** Null if there is no such object. A range that ends beyond the object gives fewer bytes. */
  get(key: string, range?: Range): Promise<Buffer | null>;
  /** Succeeds also if there is no such object. */
  remove(key: string): Promise<void>;
  /**
   * The names directly in a folder, in any order. `folder` is empty or ends with a slash, and so do the names of folders.
   * With `recursive`, the paths of all objects below it.
   */
  list(folder: string, recursive?: boolean): AsyncIterable<string>;
}

/** For an erasure's list of remaining copies. Call it after a removal. */
export const keepsVersions = async (store: Store): Promise<string[]> =>
  (await store.isVersioned?.()) ? [`${store.url} keeps versions of deleted objects`] : [];

/** The store of a URL. All share the endpoint and the credentials. */
export type Stores = (url: string) => Store;

export const unavailable = (detail: string, cause?: unknown): LoggerError =>
  new LoggerError('bucket-unavailable', detail, { cause });

/** True if the store has answered that the whole bucket does not exist. */
export const isBucketGone = (error: unknown): boolean =>
  error instanceof LoggerError && (error.cause as Error | undefined)?.name === 'NoSuchBucket';

/** An object is missing or damaged. */
export class Damage extends LoggerError {
  readonly key: string;
  readonly isMissing: boolean;

  constructor(url: string, key: string, problem: string) {
    super('bucket-damaged', `${url}/${key} ${problem}`);
    this.key = key;
    this.isMissing = problem === 'is missing';
  }
}

export const isDamage = (error: unknown): error is Damage => error instanceof Damage;

export const damaged = (store: Pick<Store, 'url'>, key: string, problem: string): Damage =>
  new Damage(store.url, key, problem);
