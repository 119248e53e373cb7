// Replaces the secrets in a record with ***. secrets.ts has what the presets look for.
//
// RE2 cannot look around, so the rules work with a mark: a noncharacter and a letter for its kind. They mark each place where a secret may
// follow, unmark those with a harmless value, and mask the rest. The kinds are:
//
//   f  a name of collector.mask.fields, whatever its value      w  a name that counts only before a random value
//   p  the name of a password                                   c  the place of the value itself
//   t  the name of a token                                      -  the end of a word
//
// In a JSON line, a line break is put before the closing quote of each string. It stops \S+ and .* there, so a match stays inside its string.
import { messageOf } from '../../common/errors.ts';
import type { RateLimitedLog } from '../../common/lib/rate-limited-log.ts';
import { ConfigError } from '../../common/lib/settings.ts';
import { levelOfLine } from '../search/line-level.ts';
import type { ShippingMetrics } from './metrics.ts';
import { type Budget, Pattern, type Replacer } from './pattern.ts';
import {
  FOLDER_IN_LIST,
  HARMLESS_NAMES,
  HARMLESS_PLACES,
  HARMLESS_VALUES,
  type Keyed,
  MARK,
  MIXED,
  PRESETS,
  type Preset,
  RANDOM,
} from './secrets.ts';
import type { MaskSettings } from './settings.ts';

/** Takes the place of a record that is too costly to search, since that may contain a secret. */
export const UNSEARCHED = '*** (the whole record is masked, because searching it for secrets took too long)';
/** The first two are for the presets and fields. */
const STEPS = {
  perRecord: 200_000,
  perChar: 100,
  /** For each character and each instruction of an own expression, which searches a record up to three times. */
  perInstruction: 4,
  /** These two bound all own expressions together, because the node's other lines wait during a container's turn. */
  ownPerCharMax: 2000,
  ownPerRecordMax: 50_000_000,
} as const;

const { raw } = String;

interface Rule {
  readonly key: RegExp;
  readonly source: string;
  readonly replacer: Replacer;
  /** Compiled when a text first has the key. */
  pattern: Pattern | null;
}

const ALWAYS = /(?:)/;
const rule = (key: RegExp, source: string, replacer: Replacer): Rule => ({
  key,
  source,
  replacer,
  pattern: null,
});
/** Keeps the two groups, with a text between them. */
const between =
  (text: string): Replacer =>
  (group) =>
    group(1) + text + group(2);
const hide = between('***');

/** A rule whose key is the first mark in its expression, with that mark's kinds. */
function markRule(source: string, replacer: Replacer): Rule {
  const [key] = new RegExp(raw`${MARK}(?:\w|\[\w+\])`).exec(source) ?? [MARK];
  return rule(new RegExp(key), source, replacer);
}

function apply(list: readonly Rule[], text: string, budget: Budget): string {
  let result = text;
  for (const one of list) {
    if (!one.key.test(result)) continue;
    one.pattern ??= new Pattern(one.source);
    result = one.pattern.replaceAll(result, one.replacer, budget);
  }
  return result;
}

const QUOTE = raw`(?:\\*["'])?`;
/** Spaces and colours. */
const GAP = raw`(?:[ \t]|\x1b\[[\d;]*m)*`;
const SIGN = raw`(?:(?:${MARK}-)?\]|%5D)?${GAP}(?:=>|:=|[:=]|%3D)${GAP}`;
/** The value may also be the second of a pair, as in name=DB_PASSWORD value=x. */
const TO_VALUE = raw`(?:${QUOTE}(?:${MARK}-)*[,;]?(?:\s|\\n)*${QUOTE}[A-Za-z]*[vV]alue${QUOTE})?`;
const LINK = TO_VALUE + QUOTE + SIGN;
// What ends a value without quotes. A secret can contain any punctuation, so a comma or a bracket alone does not.
const SPACE = raw`(?:$|[\s\x1b]|\\*"(?:$|[\s,:;)\]}"\\]))`;
const CLOSING = raw`[,;)\]}']+${SPACE}|[\]}]*,[{\[]*\\*"[\w@.${MARK}-]+\\*":|</[A-Za-z][a-z]*(?:[:_-]?[A-Za-z][a-z]+)*(?:${MARK}.)?>(?:<|${SPACE})`;
const SEPARATOR = raw`(?:[&;,]|&amp;|\\+u0026)`;
const NAMED_PAIR = `${SEPARATOR}[A-Za-z][a-z]{3,}(?:(?:[_.-]| ?[A-Z])[a-z]+)*(?:${MARK}[a-z])*=|,(?:[A-Z][a-z]{3,})+(?:${MARK}[a-z])*:`;
const ANY_PAIR = raw`${SEPARATOR}[a-zA-Z_][\w.%\[\]-]*(?: [A-Z]\w+)*(?:${MARK}[a-z])*(?:\]|%5D)?=|%26\w+%3D|,[A-Z]\w+:`;
const END = raw`(?:${MARK}[a-z])*(?:[)\]']*[.:!]?${SPACE}|[,;)\]}.]*\\n|${CLOSING}|${NAMED_PAIR})`;
/** Up to a value's opening quote, also in a list, of Python's bytes and of SQL's national strings. */
const ASSIGNED = raw`${MARK}(?:[fpt]${LINK}|p(?: +|\()|c)[\[bN]?`;
const WORD = raw`(?:>*[^\s"'\\>\x1b${MARK}]|\\[^"\n])(?:[^\s"\\\x1b${MARK}]|${MARK}[a-z]|\\[^"\n]|\\?"\w)*`;
const IN_STRING = raw`(?:[^"\\]|\\.)*`;
const HAS_MARK = new RegExp(MARK);
/** A mark, unless it ends the name of a member of JSON. */
const HAS_VALUE = new RegExp(raw`${MARK}c|${MARK}[fpt](?!\n":)`);

/** The first list masks what has a known shape, and the second marks the names. */
function findingRules(presets: readonly Preset[], fields: readonly string[]): Rule[][] {
  const markName = ([key, name]: Keyed, kind: string): Rule =>
    rule(key, raw`((?i:${name}))([^\w.-])`, between(MARK + kind));
  const all = (kind: keyof Preset): Keyed[] => presets.flatMap((preset) => preset[kind]);
  const names = fields.map((field) => field.toLowerCase().replaceAll(/[-_.]/g, '[-_.]?')).join('|');
  const shapes = [
    ...all('whole').map(([key, source]) => rule(key, source, hide)),
    ...all('c').map(([key, source]) => rule(key, source, (group) => `${group(0)}${MARK}c`)),
  ];
  const marking = [
    ...(names === '' ? [] : [markName([new RegExp(names, 'i'), names], 'f')]),
    ...(['p', 't', 'w'] as const).flatMap((kind) => all(kind).map((name) => markName(name, kind))),
  ];
  return [shapes, marking].filter((list) => list.length > 0);
}

const expanded = (source: string): string =>
  source.replaceAll('LINK', () => LINK).replaceAll('END', () => END);

/** Judges the values after the presets' names. */
const PRESET_RULES: readonly Rule[] = [
  // In a sentence, only the value's shape shows a secret.
  markRule(
    raw`(${MARK}p +(?:(?:is:?|was|(?:[a-z]+ )?to|(?:is generated )?for \S+(?: is|:)) +)?)${MIXED}($|[\s"'\\,;&)\]}<\x1b${MARK}]|[.:!](?:$|[\s"\\]))`,
    hide,
  ),
  rule(new RegExp(`${MARK}[wt]`), `(${MARK}(?:w${LINK}|t +(?:is +)?)${QUOTE})${RANDOM}`, hide),
  ...HARMLESS_VALUES.map(({ kinds, name: [key, name] = [new RegExp(`${MARK}[${kinds}]`), ''], value }) => {
    const one = `(?:${value})(?:${MARK}.)?`;
    const whole = raw`"${one}"|\\+"${one}\\+"|'${one}'(?:$|[^'])|${one}${END}`;
    return rule(key, raw`(${name})${MARK}[${kinds}]((?:${LINK}| +|>)?\[?(?:${whole}))`, between(''));
  }),
  ...HARMLESS_PLACES.map((source) => markRule(expanded(source), between(''))),
  ...HARMLESS_NAMES.map(([key, source]) => rule(key, expanded(source), between(''))),
  rule(/PWD/, FOLDER_IN_LIST, (group) => `${group(1)}${group(2)}${MARK}c`),
];

const MEMBER_RULES: readonly Rule[] = [
  // An option of a command, also in a list, and the first of a tuple.
  rule(
    new RegExp(raw`${MARK}[fpt](?:[ \\]|["'][, ])`),
    raw`((?:^|[\s"'\[])--?[\w.-]*${MARK}[fpt](?: +|\\*["'](?:, ?| ))|\(\\*["'][\w.-]*${MARK}[fpt]\\*["'], ?)(\S)`,
    between(`${MARK}c`),
  ),
  // Members of JSON: a string or a number, and a list of strings.
  markRule(
    raw`(${MARK}[fpt]"(?:\s*,\s*"[A-Za-z]*[vV]alue")?\s*:\s*)(?:"${IN_STRING}"|-?\d[\d.eE+-]*)`,
    between('"***"'),
  ),
  markRule(raw`(${MARK}[fpt]"\s*:\s*\[)\s*"${IN_STRING}"(?:\s*,\s*"${IN_STRING}")*`, between('"***"')),
];

/** Values in an element of XML, in escaped, double or single quotes or in braces, and a number after a quoted name. */
const QUOTED_RULES: readonly Rule[] = [
  raw`(${MARK}[fpt]${QUOTE}(?: [^<>\n]*)?>(?:<value>)?(?:<!\[CDATA\[)?)[^<\s][^<\n]*?((?:\]\]>)?</)`,
  raw`(${ASSIGNED}\\")(?:[^"\\\n]|\\\\(?:\\.)?|\\[^"\n])+`,
  raw`(${ASSIGNED}")(?:[^"\\\n]|\\.)+`,
  raw`(${ASSIGNED}')(?:[^'\\\n]|\\+.|'')+`,
  raw`(${MARK}[fp]=)\{[^}"\n]+\}`,
  raw`(${MARK}[fpt](?:\\"|') *: *)\d+`,
].map((source) => rule(HAS_VALUE, source, hide));

const endWordBefore = (source: string): Rule => rule(HAS_VALUE, source, (group) => `${MARK}-${group(0)}`);

/** Values without quotes. The word ends at more and more places. */
const WORD_RULES: readonly Rule[] = [
  // A word, also after a scheme, ends before closing punctuation. For an option or a variable such as DB_PASSWORD, it ends only there.
  endWordBefore(raw`${CLOSING}|[bN]'\*{3}`),
  rule(
    /authorization/i,
    raw`((?i:authorization)(?:${MARK}[ft])+${SIGN}\[?)[A-Za-z][\w-]*(?:${MARK}[a-z])* +${WORD}`,
    hide,
  ),
  rule(
    /[A-Z\d_]\ufdd0|\ufdd0c/,
    raw`((?:^|[^\w?&;,])[A-Z\d_]+(?:${MARK}[fpt])+${SIGN}\[?|${MARK}c\[?)${WORD}`,
    hide,
  ),
  // Another name may begin a query or a connection string, so its word also ends before a pair such as &grant_type=.
  endWordBefore(NAMED_PAIR),
  rule(HAS_VALUE, raw`((?:^|[\s"'({])[\w.-]+(?:${MARK}[fpt])+${SIGN}\[?)${WORD}`, hide),
  // Within such a list, it ends before any pair.
  endWordBefore(ANY_PAIR),
  rule(HAS_VALUE, raw`(${MARK}[fpt]${TO_VALUE}${SIGN}\[?)${WORD}`, hide),
];

const ANY_MARK = new RegExp(`${MARK}[a-z-]`, 'g');
const END_STRINGS = [rule(ALWAYS, `("${IN_STRING})"`, between('\n"'))];
const OPEN_NAMES = [rule(ALWAYS, raw`\n("\s*:)`, between(''))];
const QUOTE_NUMBERS = [rule(ALWAYS, raw`([^\\]"\s*:\s*)-?[\d.]*\*\*\*[\d.*]*`, between('"***"'))];

function isJson(text: string): boolean {
  const trimmed = text.trim();
  // A failed parse is slow.
  if (!/^[{[]/.test(trimmed) || !/[}\]]/.test(trimmed.slice(-1))) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** A masked number becomes a string. A line that is still no JSON becomes the message of a new object. */
function asJson(text: string, budget: Budget): string {
  if (isJson(text)) return text;
  const quoted = apply(QUOTE_NUMBERS, text, budget);
  return isJson(quoted) ? quoted : JSON.stringify({ message: quoted });
}

/** One expression for each way of matching. V8 skips ahead only if every alternative has several characters. */
function combined(keys: readonly RegExp[]): RegExp[] {
  const groups = Map.groupBy(keys, ({ source, flags }) => `${flags} ${source.length > 1}`);
  return [...groups.values()].map(
    (group) => new RegExp(group.map(({ source }) => source).join('|'), group[0]?.flags),
  );
}

function expressionRule(source: string): Rule {
  try {
    return { ...rule(ALWAYS, source, () => '***'), pattern: new Pattern(source) };
  } catch (error) {
    throw new ConfigError([`collector.mask.expressions must be RE2 expressions: ${messageOf(error)}`]);
  }
}

function presetOf(name: string): Preset {
  const preset = PRESETS.get(name);
  if (preset === undefined) throw new ConfigError([`collector.mask.presets has no preset "${name}"`]);
  return preset;
}

/** Never throws. `origin` names the record's container in a warning. It is null for a trial, which loses no record. */
export type Mask = (text: string, origin?: object | null) => string;

/** Where a record that is masked as a whole is reported. */
export interface LossReports {
  readonly metrics: Pick<ShippingMetrics, 'countLosses'>;
  readonly warnings: Pick<RateLimitedLog, 'warn'>;
}

const LOSS_WARNING =
  'log lines were lost: a record was masked as a whole, because searching it for secrets took too long. Simplify collector.mask.expressions, or make the record shorter';

/** A failure of the parser must not stop the collection. Its message could quote a secret, so only its name is logged. */
function levelOfLost(text: string, reports?: LossReports): string | null {
  try {
    return levelOfLine(text);
  } catch (error) {
    reports?.warnings.warn(
      '',
      { cause: (error as Error).name },
      'the level of a masked record could not be read',
    );
    return null;
  }
}

/** Throws a ConfigError for bad settings. */
export function createMask({ presets, fields, expressions }: MaskSettings, reports?: LossReports): Mask {
  const finding = findingRules([...new Set(presets)].map(presetOf), fields);
  const own = expressions.map(expressionRule);
  if (finding.length === 0 && own.length === 0) return (text) => text;
  // Most lines with a key have only a name, which spares them the many keys of the shapes.
  const stages = finding.map((list) => ({ list, keys: combined(list.map(({ key }) => key)) }));
  const judging = presets.length > 0 ? [...PRESET_RULES, ...MEMBER_RULES] : MEMBER_RULES;
  const ownWithQuote = own.filter(({ source }) => source.includes('"'));
  const instructions = own.reduce((sum, { pattern }) => sum + (pattern?.instructions ?? 0), 0);
  const ownPerChar = Math.min(STEPS.perInstruction * instructions, STEPS.ownPerCharMax);

  function mask(original: string, budget: Budget): string {
    let text = original;
    for (const { list, keys } of stages)
      if (keys.some((key) => key.test(text))) text = apply(list, text, budget);
    if (text === original && apply(own, original, budget) === original) return original;
    const wasJson = isJson(original);
    const hasMarks = finding.length > 0 && HAS_MARK.test(text);
    if (hasMarks) text = apply(judging, text, budget);
    if (wasJson) text = apply(END_STRINGS, text, budget);
    if (hasMarks) text = apply(WORD_RULES, apply(QUOTED_RULES, text, budget), budget).replace(ANY_MARK, '');
    // A match that begins in a member's name goes on into its value.
    if (wasJson && own.length > 0) text = apply(OPEN_NAMES, text, budget);
    text = apply(own, text, budget);
    // An expression may name the closing quote.
    return wasJson ? asJson(apply(ownWithQuote, text.replaceAll('\n"', '"'), budget), budget) : text;
  }

  return (text, origin) => {
    const ownSteps = Math.min(ownPerChar * text.length, STEPS.ownPerRecordMax);
    try {
      return mask(text, { steps: STEPS.perRecord + STEPS.perChar * text.length + ownSteps });
    } catch {
      if (origin === null) return UNSEARCHED;
      reports?.metrics.countLosses('masked');
      reports?.warnings.warn('', { ...origin, bytes: Buffer.byteLength(text) }, LOSS_WARNING);
      // Searches and alerts must still find an error. A level is one of six names, so it reveals none of the text.
      const level = levelOfLost(text, reports);
      return level === null ? UNSEARCHED : JSON.stringify({ level, msg: UNSEARCHED });
    }
  };
}
