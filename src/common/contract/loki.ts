// How an entry of Loki's push API is stored: the line is the record's value, and the rest is in these headers.
export const ENTRY_HEADERS = {
  /** Followed by the name. */
  label: 'loki.label.',
  metadata: 'loki.metadata.',
  /** Nanoseconds since 1970, as decimal digits. */
  time: 'loki.time',
} as const;

/** A name as Loki allows it for labels. */
export const labelNameOf = (name: string): string =>
  /^[a-z_]\w*$/i.test(name) ? name : name.replace(/\W/g, '_').replace(/^(?=\d|$)/, '_');
