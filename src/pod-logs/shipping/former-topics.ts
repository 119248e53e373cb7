// Finds the current topics for a queued request whose topic is no longer configured, and which the loggers refuse. That happens when a
// wrong collector.topic or collector.clusterName is corrected, and the read positions have already passed the request's lines.
import { encodeRequests, entriesOf, type Request, resourceAttributesOf } from './otlp.ts';
import type { Address } from './sender.ts';
import { type Settings, topicOf } from './settings.ts';

/** Either the address to which the request goes unchanged, or the requests that replace it, which each have one topic. */
export function redirect(
  former: Address,
  request: Request,
  settings: Pick<Settings, 'topics'>,
  nowMs: number,
): Address | Request[] {
  const byTopic = Map.groupBy(entriesOf(request), ({ resource }) => {
    const namespace = resourceAttributesOf(resource).get('k8s.namespace.name');
    return namespace === undefined ? undefined : topicOf(settings, namespace)?.header;
  });
  const [topic] = byTopic.keys();
  // Another sender, because the topic's own requests may be under way too.
  if (byTopic.size === 1 && topic !== undefined) return { topic, sender: `${former.sender}/${former.topic}` };
  // These are heartbeats, and namespaces that are no longer collected.
  byTopic.delete(undefined);
  return [...byTopic.values()].flatMap((entries) => encodeRequests(entries, nowMs));
}
