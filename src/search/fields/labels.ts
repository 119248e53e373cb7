// Labels say where a line comes from. Senders of Loki's API put them in headers, and Kubernetes' shippers in the wrapping of the line.
import { ENTRY_HEADERS } from '../../contract/loki.ts';
import type { Level } from '../../contract/search.ts';
import { levelOf, numberedLevelOf } from './levels.ts';
import { SERVICE_CHARS_MAX } from './roles.ts';

/** What the names of these fields begin with. */
export const PUSHED_LABEL = `headers.${ENTRY_HEADERS.label}`;
export const PUSHED_METADATA = `headers.${ENTRY_HEADERS.metadata}`;

/** By label, the fields of OpenTelemetry, Fluent Bit, Vector and Filebeat. */
export const SHIPPED_LABELS: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    namespace: 'k8s.namespace.name namespace_name pod_namespace namespace',
    pod: 'k8s.pod.name pod_name pod.name',
    container: 'k8s.container.name container_name container.name',
    node: 'k8s.node.name host pod_node_name node.name',
  }).map(([label, names]) => [
    label,
    names
      .split(' ')
      .map((name) => `${name.startsWith('k8s.') ? 'resource.attributes' : 'kubernetes'}.${name}`),
  ]),
);

const ranksOf = (prefixes: readonly string[], names: string): ReadonlyMap<string, number> =>
  new Map(
    names
      .split(' ')
      .flatMap((name) => prefixes.map((prefix) => prefix + name))
      .map((name, rank) => [name, rank]),
  );

/** An earlier name wins. */
const SERVICES = ranksOf(
  [PUSHED_LABEL],
  'service_name service app application app_name name app_kubernetes_io_name container container_name k8s_container_name component workload job',
);
const LEVELS = ranksOf([PUSHED_LABEL, PUSHED_METADATA], 'detected_level level severity severity_text lvl');
const NANOS_PER_MS_DIGITS = 6;

interface Labelled {
  readonly names: string[];
  readonly values: string[];
  level: Level | null;
  service: string | null;
  timeMs: number;
  nanos: string | null;
}

/** Adds a header as a field. The time of a pushed entry is none: it differs in each line, and would double the index. */
export function addHeader(entry: Labelled, name: string, value: string): void {
  if (name === ENTRY_HEADERS.time && /^\d{1,19}$/.test(value)) entry.nanos = value;
  else {
    entry.names.push(`headers.${name}`);
    entry.values.push(value);
  }
}

/** What the sender of a pushed entry says of its time, service and level wins over its line. The headers begin at the field `from`. */
export function recognizeHeaders(entry: Labelled, from: number): void {
  if (entry.nanos === null) return;
  entry.timeMs = Number(entry.nanos.slice(0, -NANOS_PER_MS_DIGITS));
  let [serviceRank, levelRank] = [SERVICES.size, LEVELS.size];
  for (let field = from; field < entry.names.length; field += 1) {
    const [name, value] = [entry.names[field] as string, entry.values[field] as string];
    const asService = SERVICES.get(name) ?? serviceRank;
    if (asService < serviceRank && value !== '' && value.length <= SERVICE_CHARS_MAX)
      [entry.service, serviceRank] = [value, asService];
    const asLevel = LEVELS.get(name) ?? levelRank;
    const level = asLevel < levelRank ? (levelOf(value) ?? numberedLevelOf(value)) : null;
    if (level !== null) [entry.level, levelRank] = [level, asLevel];
  }
}
