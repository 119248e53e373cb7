// The settings that the chart renders for the built-in collector and for the watcher of Events. The chart's schema has checked the values.
import { readFileSync } from 'node:fs';
import { messageOf } from '../../common/errors.ts';
import { ConfigError } from '../../common/lib/settings.ts';

export interface TopicSettings {
  readonly name: string;
  /** The header Dlog-Topic, such as `pods.{namespace}`. */
  readonly header: string;
  /** Patterns of namespaces. An asterisk matches any characters. */
  readonly included: readonly string[];
  readonly excluded: readonly string[];
  /** How long lines may wait for more lines before they are sent. */
  readonly flushMs: number;
}

export interface MaskSettings {
  readonly presets: readonly string[];
  readonly fields: readonly string[];
  readonly expressions: readonly string[];
}

export interface RateLimitSettings {
  /** A pattern of NAMESPACE/POD. */
  readonly pods: string;
  /** For each output stream of a container. 0 means no limit. */
  readonly bytesPerMinute: number;
}

export interface Settings {
  /** The base URL of the loggers' API. */
  readonly endpoint: string;
  /** These three are empty if they are not used. */
  readonly proxy: string;
  readonly tokenFile: string;
  readonly caFile: string;
  readonly clusterName: string;
  /** The release also runs the pod that collects Events. */
  readonly hasWatcher: boolean;
  /** The main topic is the first. */
  readonly topics: readonly [TopicSettings, ...TopicSettings[]];
  readonly mask: MaskSettings;
  readonly metricsPort: number;
  readonly logsDirectory: string;
  /** Nodes may share its file system, so each uses the folder with its own name. */
  readonly stateDirectory: string;
  /** For each topic, before compression. */
  readonly queueBytes: number;
  readonly multiline: boolean;
  /** Patterns of NAMESPACE/POD. */
  readonly multilineExcludePods: readonly string[];
  /** Patterns of container names. */
  readonly excludeContainers: readonly string[];
  /** RE2 expressions, for all namespaces or for those that match some patterns. */
  readonly excludeLines: readonly (
    | string
    | { readonly expression: string; readonly namespaces?: readonly string[] }
  )[];
  /** The first that matches a pod applies. */
  readonly rateLimits: readonly RateLimitSettings[];
  /** The namespace of the collector's own pods. */
  readonly namespace: string;
  /** The StatefulSet of the release's loggers. */
  readonly loggers: { readonly namespace: string; readonly name: string };
}

/** Reads the file that the argument `--config=FILE` names. */
export function readSettings(argument = ''): Settings {
  try {
    if (!argument.startsWith('--config=')) throw new Error('it is missing');
    return JSON.parse(readFileSync(argument.slice('--config='.length), 'utf8'));
  } catch (error) {
    throw new ConfigError([`--config=FILE must name the chart's config.json: ${messageOf(error)}`]);
  }
}

/** An asterisk in a pattern matches any characters. Each piece takes its first match, so the time is linear. */
export function matchesAny(patterns: readonly string[], name: string): boolean {
  return patterns.some((pattern) => {
    const [first = '', ...middle] = pattern.split('*');
    const last = middle.pop();
    if (last === undefined) return name === first;
    if (!name.startsWith(first)) return false;
    let at = first.length;
    for (const piece of middle) {
      const found = name.indexOf(piece, at);
      if (found < 0) return false;
      at = found + piece.length;
    }
    return name.length - last.length >= at && name.endsWith(last);
  });
}

/** Undefined if the namespace is not collected. */
export const topicOf = ({ topics }: Pick<Settings, 'topics'>, namespace: string): TopicSettings | undefined =>
  topics.find(
    ({ included, excluded }) => matchesAny(included, namespace) && !matchesAny(excluded, namespace),
  );

/** Takes the header Dlog-Topic. A queued request keeps its topic when the settings change. */
export const isConfigured = ({ topics }: Pick<Settings, 'topics'>, topic: string): boolean =>
  topics.some(({ header }) => header === topic);
