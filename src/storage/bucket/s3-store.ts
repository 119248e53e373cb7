// The store on S3, or on a server with its API. It needs only what all of them offer: PutObject in one part, GetObject with a range,
// DeleteObject and ListObjectsV2. docs/internals/bucket.md says why.

import { createHash } from 'node:crypto';
import type { Readable } from 'node:stream';
import {
  DeleteObjectCommand,
  GetBucketVersioningCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  type S3Client,
  type S3ServiceException,
} from '@aws-sdk/client-s3';
import { messageOf } from '../../common/errors.ts';
import { Deadline } from '../../common/lib/deadline.ts';
import { oneLine, withoutUserInfo } from '../../common/lib/text.ts';
import { inTurns, type Steps } from '../../common/lib/turns.ts';
import { S3Clients, SILENCE_MS } from './s3-clients.ts';
import { type Range, type Store, type Stores, unavailable } from './store.ts';

/** Of a whole call with its retries. */
const CALL_MS = 120_000;
/** The largest objects are the tables, with all consumer groups. */
const OBJECT_MAX_BYTES = 64 * 1024 * 1024;
const HASH_STEP_BYTES = 512 * 1024;
const DETAIL_CHARS_MAX = 300;
/** The statuses of a server that lacks an operation, or denies it to these keys. */
const REFUSALS: readonly unknown[] = [400, 401, 403, 404, 405, 501];
const SECRET_VARIABLES = ['AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN', 'AWS_CONTAINER_AUTHORIZATION_TOKEN'];
/** Servers may echo what they were sent. Tokens are longer than any word of a message. */
const TOKEN = /[\w+=.-]{60,}/g;

export type Operation = 'put' | 'get' | 'list' | 'delete';

/** Counts what a store bills. */
export interface Meter {
  /** Called for each attempt. */
  request(operation: Operation): void;
  /** Of objects, without headers and listings. */
  bytes(direction: 'upload' | 'download', count: number): void;
}

const NO_METER: Meter = { request() {}, bytes() {} };

const OPERATIONS: Readonly<Record<string, Operation>> = {
  PutObjectCommand: 'put',
  GetObjectCommand: 'get',
  GetBucketVersioningCommand: 'get',
  ListObjectsV2Command: 'list',
  DeleteObjectCommand: 'delete',
};

/** Endpoint, region, credentials and proxy come from the process's variables. `signal` ends all calls. */
export function s3Stores(signal: AbortSignal, meter: Meter = NO_METER): Stores {
  const clients = new S3Clients((command, body) => {
    meter.request(OPERATIONS[command] as Operation);
    if (Buffer.isBuffer(body)) meter.bytes('upload', body.length);
  });
  signal.addEventListener('abort', () => clients.destroy(), { once: true });
  return (url) => new S3Store(clients, url, signal, meter);
}

class S3Store implements Store {
  readonly url: string;
  #hasSeenDeleteMarker = false;
  readonly #clients: S3Clients;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #ending: AbortSignal;
  readonly #meter: Meter;

  constructor(clients: S3Clients, url: string, ending: AbortSignal, meter: Meter) {
    const [bucket = '', ...folders] = url.slice('s3://'.length).split('/');
    this.url = url;
    this.#clients = clients;
    this.#bucket = bucket;
    this.#prefix = folders.map((folder) => `${folder}/`).join('');
    this.#ending = ending;
    this.#meter = meter;
  }

  async put(key: string, bytes: Buffer): Promise<void> {
    const md5 = await inTurns(hashing(bytes));
    const input = { ...this.#object(key), Body: bytes, ContentMD5: md5.toString('base64') };
    const { ETag, ServerSideEncryption } = await this.#call('write', key, (client, abortSignal) =>
      client.send(new PutObjectCommand(input), { abortSignal }),
    );
    // With a key from KMS, S3 checks the MD5 but does not return it. Any other server that does not return it must show the bytes.
    if (ETag?.includes(md5.toString('hex')) || ServerSideEncryption?.startsWith('aws:kms')) return;
    if (!(await this.get(key))?.equals(bytes))
      throw unavailable(`cannot write ${this.url}/${key}: the stored object differs from what was sent`);
  }

  get(key: string, range?: Range): Promise<Buffer | null> {
    const Range = range && `bytes=${range.at}-${range.at + range.size - 1}`;
    return this.#call('read', key, async (client, abortSignal) => {
      try {
        const command = new GetObjectCommand({ ...this.#object(key), Range });
        const { Body } = await client.send(command, { abortSignal });
        return await collect(Body as Readable, range?.size ?? OBJECT_MAX_BYTES, this.#meter);
      } catch (error) {
        if ((error as Error).name === 'NoSuchKey') return null;
        if ((error as Error).name === 'InvalidRange') return Buffer.alloc(0);
        throw error;
      }
    });
  }

  async remove(key: string): Promise<void> {
    const answer = await this.#call('delete', key, (client, abortSignal) =>
      client.send(new DeleteObjectCommand(this.#object(key)), { abortSignal }).catch((error: Error) => {
        // Google's answer. S3 reports success.
        if (error.name !== 'NoSuchKey') throw error;
      }),
    );
    this.#hasSeenDeleteMarker ||= answer?.DeleteMarker === true;
  }

  /** Google has no delete markers, but answers this request: https://cloud.google.com/storage/docs/xml-api/get-bucket-versioning */
  async isVersioned(): Promise<boolean> {
    if (this.#hasSeenDeleteMarker) return true;
    const command = new GetBucketVersioningCommand({ Bucket: this.#bucket });
    const answer = await this.#call('read the versioning of', '', (client, abortSignal) =>
      client.send(command, { abortSignal }).catch((error: S3ServiceException) => {
        if (!REFUSALS.includes(error.$metadata?.httpStatusCode)) throw error;
      }),
    );
    // Suspending deletes none of the versions that were kept until then.
    return answer?.Status === 'Enabled' || answer?.Status === 'Suspended';
  }

  async *list(folder: string, recursive = false): AsyncGenerator<string, void, void> {
    const Prefix = this.#prefix + folder;
    const Delimiter = recursive ? undefined : '/';
    let token: string | undefined;
    do {
      const input = { Bucket: this.#bucket, Prefix, Delimiter, ContinuationToken: token };
      const page = await this.#call('list', folder, (client, abortSignal) =>
        client.send(new ListObjectsV2Command(input), { abortSignal }),
      );
      const keys = [
        ...(page.Contents ?? []).map(({ Key }) => Key),
        ...(page.CommonPrefixes ?? []).map((common) => common.Prefix),
      ];
      for (const key of keys) if (key?.startsWith(Prefix) && key !== Prefix) yield key.slice(Prefix.length);
      // A page may be short, or empty, and still not be the last.
      if (page.IsTruncated && (page.NextContinuationToken ?? token) === token)
        throw unavailable(`cannot list ${this.url}/${folder}: the listing does not continue`);
      token = page.IsTruncated ? page.NextContinuationToken : undefined;
    } while (token !== undefined);
  }

  #object(key: string): { Bucket: string; Key: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + key };
  }

  /** The client's error is no `cause` of ours, because it holds the signed request. */
  async #call<T>(
    verb: string,
    key: string,
    send: (client: S3Client, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const call = new AbortController();
    const timer = setTimeout(() => call.abort(), CALL_MS);
    try {
      this.#ending.throwIfAborted();
      return await this.#clients.use(this.#bucket, (client) => send(client, call.signal));
    } catch (error) {
      const reason = call.signal.aborted ? `no answer within ${CALL_MS} ms` : reasonOf(error as Error);
      throw unavailable(`cannot ${verb} ${this.url}/${key}: ${reason}`, { name: (error as Error).name });
    } finally {
      clearTimeout(timer);
    }
  }
}

function* hashing(bytes: Buffer): Steps<Buffer> {
  const hash = createHash('md5');
  for (let at = 0; at < bytes.length; at += HASH_STEP_BYTES) {
    if (at > 0) yield;
    hash.update(bytes.subarray(at, at + HASH_STEP_BYTES));
  }
  return hash.digest();
}

async function collect(body: Readable, maxBytes: number, meter: Meter): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  const silence = new Deadline(SILENCE_MS, () => body.destroy(new Error(`silent for ${SILENCE_MS} ms`)));
  try {
    for await (const chunk of body as AsyncIterable<Buffer>) {
      silence.restart();
      size += chunk.length;
      meter.bytes('download', chunk.length);
      if (size > maxBytes) throw new Error(`the response has more than ${maxBytes} bytes`);
      chunks.push(chunk);
    }
  } finally {
    silence.clear();
  }
  return Buffer.concat(chunks, size);
}

const HINTS: Readonly<Record<string, string>> = {
  NoSuchBucket: 'create the bucket, or correct its URL',
  InvalidAccessKeyId: 'check AWS_ACCESS_KEY_ID',
  SignatureDoesNotMatch: 'check AWS_SECRET_ACCESS_KEY',
  AccessDenied:
    'allow s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject; with KMS also kms:GenerateDataKey and kms:Decrypt',
  AuthorizationHeaderMalformed: 'check AWS_REGION',
  CredentialsProviderError: 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or a web identity',
};

function reasonOf(error: NodeJS.ErrnoException): string {
  const { name, code } = error;
  const message = messageOf(error);
  let text = withoutUserInfo(name === 'Error' ? message : `${name}: ${message || code}`);
  for (const variable of SECRET_VARIABLES) {
    const secret = process.env[variable];
    if (secret) text = text.replaceAll(secret, '…');
  }
  text = oneLine(text.replaceAll(TOKEN, '…').slice(0, DETAIL_CHARS_MAX));
  return Object.hasOwn(HINTS, name) ? `${text} (${HINTS[name]})` : text;
}
