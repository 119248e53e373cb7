// `dlog load` through the leader Service. It runs in this process, because any node may lose power with its pods' recordings.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type AppendCall, fileSink, load, reportText, verifyFiles } from '../../src/tools/verify/index.ts';
import { run } from '../support/cluster.ts';
import { apiCall } from '../support/kube-proxy.ts';
import { API_PORT, NAME, RECOVERY_MS, type Stack } from '../support/kube-stack.ts';

const LOAD = {
  name: 'maintenance',
  loggers: [],
  base: null,
  producers: 1,
  appenders: 1,
  rate: 10,
  seconds: null,
  callTimeoutMs: 10_000,
  finalTimeoutMs: RECOVERY_MS,
};

export class Client implements AsyncDisposable {
  /** When the plain client, which uses the Service for each call and never retries, began its last successful append. */
  appendedMs = 0;
  /** Its other appends. */
  readonly failures: AppendCall[] = [];
  readonly #address: string;
  readonly #directory: string;
  readonly #ending = new AbortController();
  readonly #ended: Promise<unknown>;

  private constructor(address: string, token: string, directory: string) {
    this.#address = address;
    this.#directory = directory;
    const file = fileSink(this.#history);
    const write = (text: string): void => {
      file.write(text);
      const call = JSON.parse(text);
      if (call.type !== 'append' || call.producer !== undefined) return;
      if (call.outcome === 'ok') this.appendedMs = call.start;
      else this.failures.push(call);
    };
    const options = { ...LOAD, targets: [`http://${address}:${API_PORT}`] };
    this.#ended = load(options, { ...file, write }, this.#ending.signal, { token }).finally(file.close);
  }

  static async start({ namespace, token }: Stack): Promise<Client> {
    const { spec } = await namespace.get('service', `${NAME}-leader`);
    return new Client(spec.clusterIP, token, await mkdtemp(join(tmpdir(), 'dlog-maintenance-')));
  }

  get #history(): string {
    return join(this.#directory, 'history.jsonl');
  }

  /** Uses the kube-proxy of this node from now on. */
  async routeThrough(node: string): Promise<void> {
    const { status } = JSON.parse(await apiCall('GET', `/api/v1/nodes/${node}`));
    const { address } = status.addresses.find(({ type }) => type === 'InternalIP');
    await run('ip', ['route', 'replace', this.#address, 'via', address]);
  }

  /** Ends the load, and compares all its calls with the log. Resolves with the number of acknowledged appends. */
  async verify(): Promise<number> {
    this.#ending.abort();
    await this.#ended;
    // The chart's producer writes to the same topic.
    const report = await verifyFiles([this.#history], { clockSkewMs: 0, others: true, input: process.stdin });
    assert.equal(report.verdict, 'valid', reportText(report));
    await rm(this.#directory, { recursive: true });
    return report.summary.appends.ok;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ending.abort();
    await this.#ended;
    await run('ip', ['route', 'flush', this.#address]);
  }
}
