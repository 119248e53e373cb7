// Expressions for collector.excludeLines, which the chart and the collector must judge alike.
const { raw } = String;

/** Each with the spelling that the message suggests. */
export const ONLY_CLASSES = [
  ['[DEBUG]', raw`\[DEBUG\]`],
  ['(?i)[debug]', raw`(?i)\[debug\]`],
  ['.*[DEBUG].*|[TRACE]+', raw`.*\[DEBUG\].*|\[TRACE\]+`],
  [raw`[^]a\][:digit:]]`, raw`\[^\]a\]\[:digit:\]\]`],
] as const;

export const MORE_THAN_CLASSES = [
  raw`\[DEBUG\]`,
  raw`\[DEBUG]`,
  '[[]DEBUG[]]',
  '^[0-9]+$',
  '[Dd]ebug',
  '[Dd]ebu[Gg]',
  '[0-9][0-9]',
  raw`^[IW]\d{4} `,
  '([☃☂])',
];

export const adviceFor = (source: string, spelling: string) => (error: Error) =>
  error.message.includes(`'${source}' is only a character class`) &&
  error.message.includes(`write '${spelling}'. If you mean the class, write '(${source})'`);
