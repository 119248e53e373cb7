// Masks the parts of a message that vary from line to line: numbers, ids, addresses, dates, paths and the values of pairs.
//
// The first step masks the words with a digit, exactly those that the index replaces with placeholders. All later steps see only its result.
// So a message has the same mask whether it comes from its record or from the index.
import { BoundedCache } from '../../../common/lib/bounded-cache.ts';
import { isLetterAt } from '../words.ts';

/** Stands for a masked part, as in Loki's patterns. */
export const MASK = '<_>';
/** What `DictionaryPage.textOf` gives for a placeholder. */
const M = '\ufffd';

/** Only this much of a line is looked at, which bounds the backtracking of the rules. */
const READ_CHARS_MAX = 2048;
export const MASKED_CHARS_MAX = 240;

const DIGIT = /\d/g;

function withoutDigits(line: string): string {
  let masked = '';
  let copied = 0;
  for (DIGIT.lastIndex = 0; masked.length < READ_CHARS_MAX && DIGIT.test(line); DIGIT.lastIndex = copied) {
    let [start, end] = [DIGIT.lastIndex - 1, DIGIT.lastIndex];
    while (isLetterAt(line, start - 1)) start -= 1;
    while (isLetterAt(line, end)) end += 1;
    masked += line.slice(copied, start) + M;
    copied = end;
  }
  return (masked + line.slice(copied, copied + READ_CHARS_MAX)).slice(0, READ_CHARS_MAX).toWellFormed();
}

const { raw } = String;
const all = (source: string): RegExp => new RegExp(source, 'g');

const QUOTED = raw`"(?:[^"\\]|\\.)*(?:"|\\?$)`;
const IN_PATH = raw`[^\s"',;)\]]`;
const SEGMENT = raw`[^\s"',;)\]/?]+/`;
const CALENDAR = 'Mon|Tue|Wed|Thu|Fri|Sat|Sun|Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec|[AP]M';

/** Each keeps its first group, and masks the rest of its match. It is tried only on a line with its sign, which is far faster to look for. */
const RULES = Object.values<[sign: string, rule: string]>({
  'control characters, and text that would pass for a mask': ['', raw`()(?:[\0-\x08\n-\x1f\x7f]|<[_*]>)`],
  "a value of JSON's": ['":', raw`("[^"\s]{1,128}": ?)(?:${QUOTED}|\[[^\]{}]*\]|[^\s,{}[\]]+)`],
  // A quoted value with a space is prose, such as the err of klog.
  'the value of a pair': ['=', raw`([\w${M}]=)(?:"[^"\s]*"|[^\s,;)\]}"]+)`],
  'the query of a URL': ['?', raw`([\w/${M}]\?)[\w${M}]${IN_PATH}*`],
  'a path below its first name': [
    '/',
    raw`((?:://[^\s/]*|(?<![\w/.:${M}-]))/(?:api/)?(?:${M}/)*(?!api/|${M}/)${SEGMENT})${IN_PATH}+(?<!:)`,
  ],
  'a mail address': ['@', raw`()(?<![\w.+${M}-])[\w.+${M}-]+@[\w${M}-]+\.[\w.${M}-]*[\w${M}]`],
  'a month or a day': ['', raw`()\b(?:${CALENDAR})\b`],
}).map(([sign, source]) => ({ sign, rule: all(source) }));

/** Words joined by these are one name, as a UUID or a pod is. A part of it may have no digit by chance. Usual words are passed over. */
const IN_NAME = raw`[\w+${M}-]`;
const NAME = all(raw`(?<!${IN_NAME})(?![a-f]*[g-z][a-z]*(?!${IN_NAME}))${IN_NAME}{2,}`);
/** A mask, hexadecimal digits, or the random suffix that Kubernetes gives to a pod. */
const ID = new RegExp(raw`${M}|^[a-f]{7,}$|^[A-F]{7,}$|-[b-df-hj-np-tv-xz]{5}$`);
const RANDOM_CHARS_MIN = 12;

/** In a random text about half of the letters are capitals, and in camel case far fewer. */
function isRandom(name: string): boolean {
  if (name.length < RANDOM_CHARS_MIN) return false;
  const capitals = name.replace(/[^A-Z]/g, '').length / name.length;
  return capitals > 0.3 && /[a-z][A-Z]{2}|(?:[a-z][A-Z][a-z]?){3}/.test(name);
}

/** Neighbours are one mask, so a list or an IPv6 address of any length is. So is the padding of a number. */
const NEIGHBOURS = all(raw`(?:(?<= ) +)?${M}(?:(?:[ .,:/]|(?<=:)[a-f]{1,4}(?=:))*${M}|:[a-f]{1,4}\b)*`);

/** After the rules up to that for pairs, most lines of one message are equal. */
const EARLY_RULES = RULES.slice(0, RULES.findIndex(({ sign }) => sign === '=') + 1);
const LATE_RULES = RULES.slice(EARLY_RULES.length);

/** By the result of the early rules. */
const knownMasks = new BoundedCache<string>(4 * 1024 * 1024);
/** What each takes of V8's heap, roughly. */
const BYTES = { entry: 100, character: 2 } as const;

function withRules(maskRules: typeof RULES, line: string): string {
  let text = line;
  for (const { sign, rule } of maskRules) if (text.includes(sign)) text = text.replace(rule, `$1${M}`);
  return text;
}

/** The same text for equal lines, so a table needs no new hash of it. */
function maskedLine(line: string): string {
  const text = withRules(EARLY_RULES, withoutDigits(line).trimEnd());
  const known = knownMasks.get(text);
  if (known !== undefined) return known;
  // A copy, since a slice would keep its whole record or page in memory.
  const key = ` ${text}`.slice(1);
  const masked = withRules(LATE_RULES, key)
    .replace(NAME, (name) => (ID.test(name) || isRandom(name) ? M : name))
    .replace(NEIGHBOURS, M)
    .replaceAll(M, MASK);
  return knownMasks.set(key, masked, BYTES.entry + BYTES.character * (key.length + masked.length));
}

/** Messages whose first line says too little. The group is the line that says more. Masked words must not change what these match. */
const TELLING_LINES = Object.values({
  "Python's stack trace": /^Traceback \(most recent call last\):.*\n([^\n]*)$/s,
  "Node.js's uncaught error": /^.*\n.*\n[ \t]*\^+\n+(.+)/,
  ".NET's console": /^(?:\S+ ){0,2}(?:trce|dbug|info|warn|fail|crit): \S+\]\n +(.+)/,
});

/** The start of the first line, with MASK for each varying part. Its pieces between the masks are in the message, in this order. */
export function maskOf(message: string): string {
  const text = message.trim();
  const end = text.indexOf('\n');
  let masked = maskedLine(end < 0 ? text : text.slice(0, end));
  const telling = end < 0 ? undefined : TELLING_LINES.map((one) => one.exec(text)?.[1]).find(Boolean);
  if (telling !== undefined)
    masked = `${masked}${M}${maskedLine(telling)}`
      .replaceAll(MASK, M)
      .replace(NEIGHBOURS, M)
      .replaceAll(M, MASK);
  if (masked.length <= MASKED_CHARS_MAX) return masked;
  const start = masked.slice(0, MASKED_CHARS_MAX).replace(/(?<=[ ,])[^ ,]*$|<_?$|[\ud800-\udbff]$/, '');
  return start + MASK;
}
