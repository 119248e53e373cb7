// One node with the real collector, in simulated time. Its loggers recognize only the retry of a sender's last request, as after a failover.
import { Collector } from '../../../src/pod-logs/collector/collector.ts';
import { POLL_MS } from '../../../src/pod-logs/collector/pace.ts';
import { Queue } from '../../../src/pod-logs/collector/queue.ts';
import { entriesOf } from '../../../src/pod-logs/shipping/otlp.ts';
import { sequelOf } from '../../../src/pod-logs/shipping/rejections.ts';
import { DiskError, MemoryFiles, MemoryStore } from './disks.ts';

export const START_MS = Date.parse('2026-01-31T12:00:00Z');
export const topic = (name, included = ['*'], excluded = []) => ({
  name,
  header: name,
  included,
  excluded,
  flushMs: 1000,
});

const SETTINGS = {
  clusterName: '',
  topics: [topic('pods')],
  logsDirectory: '/pods',
  queueBytes: 2 ** 28,
  multiline: false,
  multilineExcludePods: [],
  excludeContainers: [],
  rateLimits: [],
  mask: { presets: ['passwords', 'tokens'], fields: [], expressions: [] },
  namespace: 'logs',
  loggers: { namespace: 'logs', name: 'distributed-logger' },
};

export const pathOf = (pod, namespace = 'shop', container = 'app') =>
  `/pods/${namespace}_${pod}_0a/${container}/0.log`;
export const isNotice = (text) => /msg="Log lines (were|may have been) lost/.test(text);

/** What a notice of a limit reports, or null for any other text. */
export function droppedIn(text) {
  const [, lines, bytes] = /^level=warn .* dropped_lines=(\d+) dropped_bytes=(\d+)$/.exec(text) ?? [];
  return lines === undefined ? null : { lines: Number(lines), bytes: Number(bytes) };
}

/** Enough of protobuf for the short attributes of these tests. */
export function attributeIn(resource, name) {
  const bytes = Buffer.from(resource);
  const at = bytes.indexOf(name) + name.length;
  return at < name.length ? undefined : bytes.toString('utf8', at + 4, at + 4 + bytes[at + 3]);
}

export class SimulatedNode {
  files = new MemoryFiles(() => START_MS + this.nowMs);
  store = new MemoryStore();
  nowMs = 0;
  /** `{ topic, pod, stream, text, seconds, resource, atMs }` */
  stored = [];
  warnings = [];
  damages = [];
  isDown = false;
  recordLimit = Infinity;
  requestLimit = Infinity;
  collector = null;
  queue = null;
  #parts;
  #lastBodies = new Map();
  #stamps = 0;
  #rotations = 0;

  constructor({ settings = {}, ...parts } = {}) {
    this.settings = { ...SETTINGS, ...settings };
    this.#parts = parts;
  }

  /** One line of a log file, with a time of its own. */
  line(text, stream = 'stdout', tag = 'F', aheadMs = 0) {
    this.#stamps += 1;
    const time = new Date(START_MS + this.nowMs + aheadMs)
      .toISOString()
      .replace('Z', `${String(this.#stamps % 1e6).padStart(6, '0')}Z`);
    return Buffer.concat([Buffer.from(`${time} ${stream} ${tag} `), Buffer.from(text), Buffer.from('\n')]);
  }

  print(path, texts, stream) {
    this.files.append(path, Buffer.concat(texts.map((text) => this.line(text, stream))));
  }

  /** As the kubelet does it: it deletes the oldest files, compresses the others, and renames the live one. */
  rotate(path, maxFiles = Infinity) {
    const rotated = this.files.rotationsOf(path);
    for (const old of rotated.slice(0, Math.max(0, rotated.length - (maxFiles - 2))))
      this.files.removeAll(old);
    for (const old of rotated) if (this.files.paths.has(old)) this.files.compress(old);
    this.#rotations += 1;
    this.files.rename(path, `${path}.20260131-${String(this.#rotations).padStart(6, '0')}`);
    this.files.create(path);
  }

  start() {
    this.kill();
    this.store.reopen();
    this.queue = new Queue(this.store, (problem) => this.damages.push(problem));
    const parts = {
      settings: this.settings,
      nodeName: 'node-1',
      podName: 'collector-x',
      excludedIn: () => () => false,
      mask: (text) => text,
      onLoss() {},
      files: this.files,
      queue: this.queue,
      pods: null,
      isDown: () => this.isDown,
      dateMs: () => START_MS + this.nowMs,
      warn: (text, cause) => cause instanceof DiskError || this.warnings.push(`${text}: ${cause}`),
      ...this.#parts,
    };
    this.collector = new Collector(parts, this.nowMs);
    return this;
  }

  kill() {
    this.collector = null;
    this.files.closeAll();
  }

  stop() {
    this.collector.stop(this.nowMs, () => true);
    this.kill();
  }

  poll() {
    this.nowMs += POLL_MS;
    this.collector.poll(this.nowMs);
    this.#unlessRefused(() => this.queue.tidy());
  }

  work(turns = Infinity) {
    for (let turn = 0; turn < turns && !this.store.isKilled && this.collector.work(this.nowMs); turn += 1);
  }

  /** Sends the oldest request of each of a topic's channels. Returns false if there is none. */
  send(name = 'pods', options = {}) {
    return this.queue.channelsOf(name).filter((channel) => this.sendOn(channel, options)).length > 0;
  }

  sendOn(name, { losesResponse = false } = {}) {
    const next = this.queue.next(name);
    if (next === null) return false;
    const outcome = this.#receive(next);
    if (losesResponse) return true;
    const { requests } = sequelOf(next.request, outcome, START_MS + this.nowMs);
    while (!this.#unlessRefused(() => this.queue.settle(name, requests)) && !this.store.isKilled);
    return true;
  }

  /** Runs without faults. */
  run(ms = 12_000) {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.poll();
      do this.work();
      while (!this.isDown && this.queue.topics.filter((name) => this.send(name)).length > 0);
    }
    return this;
  }

  textsOf(pod, stream) {
    const isMeant = (one) => one.pod === pod && (stream === undefined || one.stream === stream);
    return this.stored.filter(isMeant).map(({ text }) => text);
  }

  #receive({ address, request }) {
    if (request.plainBytes > this.requestLimit) return { kind: 'too-large' };
    const entries = entriesOf(request);
    const accepted = entries.filter(({ text }) => text.length <= this.recordLimit);
    const key = `${address.topic} ${address.sender}`;
    if (this.#lastBodies.get(key)?.equals(request.body)) return { kind: 'stored', rejected: 0 };
    this.#lastBodies.set(key, request.body);
    for (const { resource, attributes, text, seconds } of accepted) {
      const stream = attributes[0] && attributeIn(attributes[0], 'log.iostream');
      const pod = attributeIn(resource, 'k8s.pod.name');
      this.stored.push({ topic: address.topic, pod, stream, text, seconds, resource, atMs: this.nowMs });
    }
    return { kind: 'stored', rejected: entries.length - accepted.length };
  }

  #unlessRefused(call) {
    try {
      call();
      return true;
    } catch (error) {
      if (error instanceof DiskError) return false;
      throw error;
    }
  }
}
