// Tells the central install which nodes of this remote cluster have a collector pod, so that it can report those that send nothing.
// The list is also this pod's heartbeat. The loggers list their own cluster's nodes themselves, and get only the heartbeat.
import type { V1Pod } from '@kubernetes/client-node';
import { WATCHER_HEARTBEAT, WATCHING } from '../../common/contract/collectors.ts';
import { remoteTopicOf } from '../../common/contract/rbac.ts';
import type { News } from '../../common/kubernetes/index.ts';
import { REMOTE_NODES_MAX } from '../../common/limits.ts';
import { encodeRequests, encodeResource } from '../shipping/otlp.ts';
import type { Sender } from '../shipping/sender.ts';
import type { Settings } from '../shipping/settings.ts';

/** A new leader needs the list before the alert forgets the former leader's samples. */
export const LIST_EVERY_MS = 15_000;

/** A DaemonSet's pod that cannot be scheduled names its node only in its affinity. */
function nodeOf({ spec }: V1Pod): string | undefined {
  const required = spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const field = required?.nodeSelectorTerms[0]?.matchFields?.find(({ key }) => key === 'metadata.name');
  return spec?.nodeName ?? field?.values?.[0];
}

export class CollectedNodes {
  readonly #settings: Settings;
  readonly #sender: Pick<Sender, 'sendOnce'>;
  /** The collector pods by name, each with the latest list of pods that had it. */
  readonly #pods = new Map<string | undefined, { readonly node: string; readonly list: number }>();
  #list = 0;

  constructor(settings: Settings, sender: Pick<Sender, 'sendOnce'>) {
    this.#settings = settings;
    this.#sender = sender;
  }

  /** Takes what `changesOf` yields. */
  note([changes, position, list]: News<V1Pod>): void {
    this.#list = list ?? this.#list;
    for (const { type, object } of changes.filter((change) => this.#isCollector(change.object))) {
      const node = nodeOf(object);
      if (type === 'DELETED' || node === undefined) this.#pods.delete(object.metadata?.name);
      else this.#pods.set(object.metadata?.name, { node, list: this.#list });
    }
    if (list === undefined || position === '') return;
    for (const [name, pod] of this.#pods) if (pod.list !== list) this.#pods.delete(name);
  }

  /** Makes one attempt, since the next list follows soon. */
  async send(isWatching: boolean): Promise<void> {
    const { topics, clusterName } = this.#settings;
    const isRemote = topics[0].name === remoteTopicOf(clusterName);
    const nodes = [...new Set(Array.from(isRemote ? this.#pods.values() : [], ({ node }) => node))]
      .sort()
      .slice(0, REMOTE_NODES_MAX);
    // The heartbeat's mark keeps the records out of the log if a proxy removes the query. A request needs one record.
    const entries = (nodes.length > 0 ? nodes : [undefined]).map((node) => {
      const resource = encodeResource({ 'dlog.heartbeat': 'true', 'k8s.node.name': node });
      return { resource, attributes: [], seconds: 0, nanos: 0, text: '' };
    });
    const [request] = encodeRequests(entries, Date.now());
    const name = (isWatching ? WATCHING : '') + clusterName;
    const address = isRemote
      ? { topic: topics[0].header, sender: `${name}/events`, query: '?nodes=true' }
      : { topic: topics[0].header, sender: name + WATCHER_HEARTBEAT };
    if (request) await this.#sender.sendOnce(address, request);
  }

  #isCollector({ metadata }: V1Pod): boolean {
    const { namespace, loggers } = this.#settings;
    const owner = metadata?.ownerReferences?.find(({ controller }) => controller);
    const isOwned = owner?.kind === 'DaemonSet' && owner.name === `${loggers.name}-collector`;
    return isOwned && metadata?.namespace === namespace;
  }
}
