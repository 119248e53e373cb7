// Decides which lines of one container are collected, and makes them the entries of a request: filtered, masked, and with their pod.
import type { Mask } from '../shipping/mask.ts';
import { type Entry, encodeAttribute, encodeResource, piecesOf } from '../shipping/otlp.ts';
import { OPT_OUT, type PodAttributes } from '../shipping/pod-source.ts';
import { limitNoticeOf, noticeOf } from '../shipping/rejections.ts';
import type { Address } from '../shipping/sender.ts';
import {
  matchesAny,
  type RateLimitSettings,
  type Settings,
  type TopicSettings,
} from '../shipping/settings.ts';
import type { Listener } from './container.ts';
import { STDERR, STDOUT, type Stream } from './format.ts';
import type { Line, Time } from './line.ts';
import type { Dropped } from './rate-limit.ts';
import type { Loss } from './rotations.ts';

/** What the path NAMESPACE_POD_UID/CONTAINER/RESTARTS.log says. */
export interface Names {
  readonly directory: string;
  readonly namespace: string;
  readonly pod: string;
  readonly uid: string;
  readonly container: string;
  readonly restarts: string;
}

/** Null for a path that the kubelet does not write. */
export function namesOf(key: string): Names | null {
  const match = /^(([^_/]+)_([^_/]+)_([^_/]+))\/([^/]+)\/(\d+)\.log$/.exec(key);
  if (match === null) return null;
  const [, directory = '', namespace = '', pod = '', uid = '', container = '', restarts = ''] = match;
  return { directory, namespace, pod, uid, container, restarts };
}

export interface Policy {
  readonly settings: Settings;
  /** Those of the collector itself. */
  readonly nodeName: string;
  readonly podName: string;
  /** Gives the test of collector.excludeLines for a namespace. */
  readonly excludedIn: (namespace: string) => (text: string) => boolean;
  readonly mask: Mask;
  readonly onLoss: (names: Names, loss: Loss) => void;
  readonly onDropped?: (limit: RateLimitSettings, dropped: Dropped) => void;
}

const STREAMS = [
  [encodeAttribute('log.iostream', 'stdout')],
  [encodeAttribute('log.iostream', 'stderr')],
] as const;
/** The loggers do not store its records. */
const HEARTBEAT_RESOURCE = encodeResource({ 'dlog.heartbeat': 'true' });
/** main.ts prints it, so it takes the path of any line: runtime, file, queue, network and token. */
const HEARTBEAT = /^\{"level":30,"time":\d+,"id":"collector","event":"heartbeat"/;
/** The leader prints what it stores, so collecting those lines would never end. */
const PRINTED_RECORD =
  /^\{"level":30,"time":\d+,"id":"[^"]*",("event":"not-printed",|("topic":"[^"]*",)?("partition":\d+,)?"offset":\d+,"epoch":\d+,("base64":|"msg":"Received ))/;
/** A logger stores such a line itself. */
const STORED_AUDIT = /^\{"level":30,"time":\d+,"id":"[^"]*","event":"audit",.*,"storedIn":"/s;

export const isOwn = ({ namespace, pod, container }: Names, { settings, podName }: Policy): boolean =>
  container === 'collector' && pod === podName && namespace === settings.namespace;

export const addressOf = (
  { header }: TopicSettings,
  { settings, nodeName }: Pick<Policy, 'settings' | 'nodeName'>,
): Address => ({ topic: header, sender: `${settings.clusterName}/nodes/${nodeName}` });

/** `chars` is given if the entry stands for another amount of the log than its text. */
type Add = (entry: Entry, chars?: number) => void;

export class Source implements Listener {
  readonly names: Names;
  readonly #policy: Policy;
  readonly #add: Add;
  readonly #isSelected: boolean;
  readonly #isOwnLogger: boolean;
  readonly #isExcluded: (text: string) => boolean;
  readonly #limit: RateLimitSettings | undefined;
  readonly #origin: Pick<Names, 'namespace' | 'pod' | 'container'>;
  #pod: PodAttributes | null = null;
  #resource: Uint8Array = new Uint8Array();

  /** The collector reads its own container for the heartbeats even if that is not selected. */
  constructor(names: Names, isSelected: boolean, policy: Policy, add: Add) {
    const { loggers, rateLimits } = policy.settings;
    this.names = names;
    this.#policy = policy;
    this.#add = add;
    this.#origin = { namespace: names.namespace, pod: names.pod, container: names.container };
    this.#isSelected = isSelected;
    this.#isExcluded = policy.excludedIn(names.namespace);
    this.#limit = rateLimits.find(({ pods }) => matchesAny([pods], `${names.namespace}/${names.pod}`));
    this.#isOwnLogger =
      names.namespace === loggers.namespace && names.pod.replace(/-\d+$/, '') === loggers.name;
  }

  /** No line may be read before this, because the pod may have opted out. */
  get isIdentified(): boolean {
    return this.#pod !== null;
  }

  get isCollected(): boolean {
    return this.#isSelected && this.#pod?.[OPT_OUT] !== 'false';
  }

  get joins(): boolean {
    const { multiline, multilineExcludePods } = this.#policy.settings;
    return multiline && !matchesAny(multilineExcludePods, `${this.names.namespace}/${this.names.pod}`);
  }

  get bytesPerMinute(): number | undefined {
    return this.#limit?.bytesPerMinute || undefined;
  }

  get masksKeys(): boolean {
    return this.#policy.settings.mask.presets.includes('tokens');
  }

  mask(text: string): string {
    return this.#policy.mask(text, null);
  }

  identify(pod: PodAttributes): void {
    if (pod === this.#pod) return;
    this.#pod = pod;
    this.#resource = encodeResource({
      'k8s.node.name': this.#policy.nodeName,
      'k8s.cluster.name': this.#policy.settings.clusterName || undefined,
      'k8s.namespace.name': this.names.namespace,
      'k8s.pod.name': this.names.pod,
      'k8s.pod.uid': this.names.uid,
      'k8s.container.name': this.names.container,
      'k8s.container.restart_count': this.names.restarts,
      ...pod,
    });
  }

  keeps(stream: Stream, text: string): boolean {
    const { container } = this.names;
    if (container === 'collector' && HEARTBEAT.test(text)) {
      if (isOwn(this.names, this.#policy))
        this.#add({ resource: HEARTBEAT_RESOURCE, attributes: [], seconds: 0, nanos: 0, text: '' });
      return false;
    }
    if (!this.isCollected) return false;
    if (container !== 'logger') return true;
    if (PRINTED_RECORD.test(text)) return false;
    // A logger writes only JSON to stdout, so anything else is a later piece of a long printed record.
    return (
      !this.#isOwnLogger || stream !== STDOUT || (text.startsWith('{"level":') && !STORED_AUDIT.test(text))
    );
  }

  wants({ text }: Line): boolean {
    return this.isCollected && !this.#isExcluded(text);
  }

  onRecord(stream: Stream, record: Line): void {
    // The pod may have opted out while the record waited under a limit.
    if (!this.isCollected) return;
    // The cut follows the mask, which would miss a secret in two pieces.
    for (const text of piecesOf(this.#policy.mask(record.text, this.#origin)))
      this.#addText(stream, record, text);
  }

  onLoss(loss: Loss, time: Time): void {
    if (!this.isCollected) return;
    this.#policy.onLoss(this.names, loss);
    this.#addText(STDERR, time, noticeOf(loss.message, loss.bytes, loss.isUncertain));
  }

  onDropped(dropped: Dropped): void {
    if (!this.isCollected) return;
    if (this.#limit !== undefined) this.#policy.onDropped?.(this.#limit, dropped);
    this.#addText(STDERR, dropped, limitNoticeOf(dropped), dropped.bytes);
  }

  #addText(stream: Stream, { seconds, nanos }: Time, text: string, chars?: number): void {
    this.#add({ resource: this.#resource, attributes: STREAMS[stream], seconds, nanos, text }, chars);
  }
}
