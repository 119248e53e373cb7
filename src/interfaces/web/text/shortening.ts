// Chooses the parts of a row's text that are drawn as an ellipsis, so that the message is visible behind long ids and names. The row
// still contains those parts, so a selection copies the whole text.

import type { Marked } from '../../../common/display/line.ts';
/** `whole` is the id or name that the cut shortens. */
export type Cut = { from: number; to: number; whole: string };

const { raw } = String;

/** A row cannot show more, and this bounds the backtracking. */
const CHARACTERS_MAX = 1000;
/** A shortened id keeps both ends. Ids that begin with a time differ only at the end, and a selection of both ends includes the middle. */
const ID_END_CHARACTERS = 4;
/** About half of the message column on a laptop. */
const PREFIX_CHARACTERS_MAX = 48;
const PLAIN_PREFIX_CHARACTERS_MAX = 72;

const UUID = raw`[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}`;
/** Not the decimals of a number. */
const HEXADECIMAL = raw`(?:0x)?(?!(?<=\d\.)\d+\b)[\da-f]{16,}`;
/** Such as a ULID. Unlike a long word, it changes often between letters and digits. */
const RANDOM = raw`(?=(?:[a-z]*\d+(?!\d)){3})[a-z\d]{20,}`;
const ID = new RegExp(raw`(?<![a-z\d])(?:${UUID}|${HEXADECIMAL}|${RANDOM})(?![a-z\d])`, 'gi');
/** The name of an exception is the message, so it stays whole. */
const CLASS = /(?<![\w$./@-])([a-z]+)(\.[a-z][a-z\d_.]{6,}\.)[A-Z][\w$]*(?![\w$])(?<!Exception|Error)/g;

const BRACKETS = raw`\[(?:[^[\]\n]|\[[^[\]\n]*\])*\]|\{[^{}"\n]*\}|\([^()\n]*\)|<[^<>\n]*>`;
/** A label and its id, such as `TraceID: 4bf92f35`. */
const LABELLED = raw`[\w.-]+(?:: | [:=] )(?=[\w.-]*\d)[\w.-]{8,}`;
/** A pair, or a name with a digit or with several parts. Paths and URLs belong to the message. */
const NAME = raw`(?![^\s|]*:\/\/)(?=[\w$.@#:-]*(?:[\d=]|\w(?:[._-]|::)\w))[\w$.@#:-][^\s"|]*(?=[\s|])`;
const LEVEL = raw`(?:TRACE|DEBUG|INFO|NOTICE|WARN|WARNING|ERROR|SEVERE|FATAL|CRITICAL)\b`;
/** One item of the context that a program prints before its message, with the separators after it. */
const ITEM = new RegExp(raw`\s*(?:${BRACKETS}|${LABELLED}|${NAME}|${LEVEL})(?:[\s|,;:]|-+(?=\s))*`, 'gy');
const FAILURE = /(?:Exception|Error)\b/;
/** Some programs put each part of the message in brackets, as in `[pay][Card was declined]`. */
const WORDS_IN_BRACKETS = /^\[[^\]]*[A-Za-z]{2} [A-Za-z]{2}[^\]]*\]$/;

const hasMatch = ({ from, to }: Pick<Cut, 'from' | 'to'>, highlights: Marked['highlights']) =>
  highlights.some(([start = 0, end = 0]) => start < to && end > from);

/** The middle of each long id, and the package of each class, in the order of the text. An id or class that the query matches stays whole. */
export function cutsOfIds({ text, highlights }: Marked): Cut[] {
  const start = text.slice(0, CHARACTERS_MAX);
  const ids = [...start.matchAll(ID)].map(({ 0: whole, index }) => ({
    index,
    cut: { from: index + ID_END_CHARACTERS, to: index + whole.length - ID_END_CHARACTERS, whole },
  }));
  const classes = [...start.matchAll(CLASS)].map(({ 0: whole, 1: first = '', 2: hidden = '', index }) => ({
    index,
    cut: { from: index + first.length, to: index + first.length + hidden.length, whole },
  }));
  const unmatched = [...ids, ...classes].filter(
    ({ index, cut }) => !hasMatch({ from: index, to: index + cut.whole.length }, highlights),
  );
  return joined(
    unmatched.map(({ cut }) => cut),
    text,
  );
}

/**
 * As `cutsOfIds`. If the context before the message is still too long, whole items of it are cut too: first those with ids, from the
 * last one, and then the longest. `marked`: the first line of a message.
 */
export function cutsOfMessage(marked: Marked): Cut[] {
  const cuts = cutsOfIds(marked);
  const items = prefixOf(marked.text).map((item) => {
    const inside = cuts.filter(({ from, to }) => from >= item.from && to <= item.to);
    const width = inside.reduce((left, { from, to }) => left - (to - from) + 1, item.whole.length);
    return { ...item, width, hasId: item.whole.search(ID) >= 0 };
  });
  const total = items.reduce((sum, { width }) => sum + width, 0);
  // Without an id or a class, a host name or a pair may well be the subject of the message.
  const isContext = items.some(({ whole, width, hasId }) => hasId || width < whole.length);
  if (!isContext && total <= PLAIN_PREFIX_CHARACTERS_MAX) return cuts;
  let excess = total - PREFIX_CHARACTERS_MAX;
  const candidates = items
    .filter((item) => !hasMatch(item, marked.highlights))
    .toReversed()
    .toSorted(
      (one, other) => Number(other.hasId) - Number(one.hasId) || (one.hasId ? 0 : other.width - one.width),
    );
  for (const { from, whole, width } of candidates) {
    if (excess <= 0) break;
    cuts.push({ from, to: from + whole.trimEnd().length, whole: whole.trimEnd() });
    excess -= width - '… '.length;
  }
  return joined(cuts, marked.text);
}

/** The items before the message. There are none if no message follows them, as in a line of pairs. */
function prefixOf(text: string): Cut[] {
  const items = [...text.slice(0, CHARACTERS_MAX).matchAll(ITEM)];
  const messageAt = items.findIndex(({ 0: item }) => FAILURE.test(item) || WORDS_IN_BRACKETS.test(item));
  const prefix = items
    .slice(0, messageAt < 0 ? undefined : messageAt)
    .map(({ 0: whole, index }) => ({ from: index, to: index + whole.length, whole }));
  const message = text.slice(prefix.at(-1)?.to ?? 0, CHARACTERS_MAX);
  return /^(?![\w.-]+=).*\p{L}/u.test(message) ? prefix : [];
}

/** Sorts the cuts, and joins those that overlap or have only spaces between them. */
function joined(cuts: readonly Cut[], text: string) {
  const all: Cut[] = [];
  for (const cut of cuts.toSorted((one, other) => one.from - other.from)) {
    const last = all.at(-1);
    if (last === undefined || text.slice(last.to, cut.from).trim() !== '') all.push({ ...cut });
    else if (cut.to > last.to) Object.assign(last, { to: cut.to, whole: text.slice(last.from, cut.to) });
  }
  return all;
}
