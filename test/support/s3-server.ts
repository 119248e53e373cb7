// A real S3 server on this machine: SeaweedFS, with one bucket and one key.
import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand, ListObjectsV2Command, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { findSeaweedfs } from '../../scripts/tools/index.ts';
import { Child } from '../../src/tools/local-cluster/child.ts';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { eventually } from './eventually.ts';

export const BUCKET = 'logs';
export const ACCESS_KEY = 'test-access-key';
export const SECRET_KEY = 'secret-of-the-test-bucket';
const START_TIMEOUT_MS = 120_000;

/** All that the S3 client needs, so that it looks neither into the user's files nor for a cloud's metadata. */
export const s3Environment = (endpoint: string): Record<string, string> => ({
  AWS_ENDPOINT_URL: endpoint,
  AWS_ENDPOINT_URL_S3: endpoint,
  AWS_REGION: 'us-east-1',
  AWS_ACCESS_KEY_ID: ACCESS_KEY,
  AWS_SECRET_ACCESS_KEY: SECRET_KEY,
  AWS_SESSION_TOKEN: '',
  AWS_PROFILE: '',
  AWS_CONFIG_FILE: '/dev/null',
  AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CONTAINER_CREDENTIALS_FULL_URI: '',
  AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: '',
});

export class S3Server extends Child {
  readonly endpoint: string;
  readonly environment: Record<string, string>;
  readonly client: S3Client;
  readonly #directory: string;
  #child: ChildProcess | undefined;
  static #shared: Promise<S3Server> | undefined;

  private constructor(directory: string, endpoint: string) {
    super('s3');
    this.#directory = directory;
    this.endpoint = endpoint;
    this.environment = s3Environment(endpoint);
    this.client = new S3Client({
      endpoint,
      region: 'us-east-1',
      credentials: { accessKeyId: ACCESS_KEY, secretAccessKey: SECRET_KEY },
      forcePathStyle: true,
      maxAttempts: 1,
    });
  }

  /**
   * Resolves once writes are prompt. SeaweedFS 4.18 takes one write, and then holds all others until it is 15 s old: its first volume makes
   * it act as after a restart (`IsWarmingUp` in weed/topology). That is longer than a request for a backup waits.
   */
  static async start(host?: string): Promise<S3Server> {
    const server = await S3Server.startCold(host);
    await server.#storesObject();
    return server;
  }

  /** One server for the files that share this process, which then wait for it once. It ends with the process, so do not close or pause it. */
  static shared(): Promise<S3Server> {
    S3Server.#shared ??= S3Server.start().then((server) => {
      server.#child?.unref();
      process.once('exit', () => {
        void server.kill();
        rmSync(server.#directory, { recursive: true, force: true, maxRetries: 5 });
      });
      return server;
    });
    return S3Server.#shared;
  }

  /** For callers that need no prompt write in the next 20 s. `host` is the address of its S3 port. */
  static async startCold(host = '127.0.0.1'): Promise<S3Server> {
    const weed = await findSeaweedfs();
    const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-s3-'));
    const services = ['s3', 'master', 'volume', 'filer'];
    const ports = await freePorts(2 * services.length);
    const credentials = [{ accessKey: ACCESS_KEY, secretKey: SECRET_KEY }];
    const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
    await writeFile(join(directory, 's3.json'), JSON.stringify({ identities }));
    const server = new S3Server(directory, `http://${host}:${ports[0]}`);
    const flags = [
      ...services.flatMap((name, at) => [
        `-${name}.port=${ports[2 * at]}`,
        `-${name}.port.grpc=${ports[2 * at + 1]}`,
      ]),
      ...['-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-dir=.', '-master.telemetry=false', '-master.peers=none'],
      ...['-master.volumeSizeLimitMB=1024', '-volume.max=64', '-filer.localSocket=filer.sock'],
      ...[
        '-s3',
        `-s3.ip.bind=${host}`,
        '-s3.config=s3.json',
        '-s3.port.iceberg=0',
        '-s3.localSocket=s3.sock',
      ],
    ];
    server.#child = server.launch(weed, ['server', ...flags], {
      cwd: directory,
      stdio: 'ignore',
      env: { TMPDIR: directory, AWS_EC2_METADATA_DISABLED: 'true' },
    });
    await server.#storesObject();
    return server;
  }

  async #storesObject(): Promise<void> {
    const isReady = async (): Promise<boolean> => {
      await this.client.send(new CreateBucketCommand({ Bucket: BUCKET })).catch(() => {});
      await this.write('ready', Buffer.from('ready'));
      return true;
    };
    await eventually('the S3 server stores objects', () => isReady().catch(() => false), START_TIMEOUT_MS);
  }

  /** A prefix that no other test uses. */
  newUrl(): string {
    return `s3://${BUCKET}/${randomUUID()}`;
  }

  /** All keys below a URL, from the bucket's root. */
  async keys(url: string): Promise<string[]> {
    const Prefix = `${url.slice(`s3://${BUCKET}/`.length)}/`;
    const keys: string[] = [];
    for (let ContinuationToken: string | undefined; ;) {
      const page = await this.client.send(
        new ListObjectsV2Command({ Bucket: BUCKET, Prefix, ContinuationToken }),
      );
      keys.push(...(page.Contents ?? []).map(({ Key }) => Key as string));
      ContinuationToken = page.NextContinuationToken;
      if (!page.IsTruncated) return keys;
    }
  }

  async write(key: string, bytes: Buffer): Promise<void> {
    await this.client.send(new PutObjectCommand({ Bucket: BUCKET, Key: key, Body: bytes }));
  }

  async close(): Promise<void> {
    this.client.destroy();
    await this.kill();
    await rm(this.#directory, { recursive: true, force: true });
  }
}
