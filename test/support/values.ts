// Chart values that many tests share, and their merging as Helm does it.
export type Values = Readonly<Record<string, unknown>>;

const isGroup = (value: unknown): value is Values =>
  value !== null && typeof value === 'object' && !Array.isArray(value);

/** Merges maps key by key and replaces all other values. `over` takes precedence. */
export function merged(under: Values, over: Values): Values {
  const both = { ...under };
  for (const [name, value] of Object.entries(over)) {
    const below = under[name];
    both[name] = isGroup(below) && isGroup(value) ? merged(below, value) : value;
  }
  return both;
}

/** No generated Secrets: whatever the other values do not protect is open. */
export const OPEN = { secrets: { generate: false } } as const;

/** A collector that stores each line as it is, in one topic. A test turns on what it is about. */
export const BARE_COLLECTOR = {
  enabled: true,
  topicPerNamespace: false,
  multiline: false,
  events: false,
  clusterName: '',
  priority: 0,
  mask: { presets: [] },
} as const;

/** Such a collector with these further values, for loggers that need no token. */
export const withBareCollector = (collector: Values = {}): Values => ({
  ...OPEN,
  collector: merged(BARE_COLLECTOR, collector),
});
