// Prints a block of the index, and what a count does with it.
import type { OpenBlock } from '../../src/pod-logs/search/blocks/block.ts';
import type { Column } from '../../src/pod-logs/search/blocks/column.ts';
import { FIRST_ENTRY, PLACEHOLDERS } from '../../src/pod-logs/search/blocks/layout.ts';
import { dropSure, NO, spread, UNSURE, YES } from '../../src/pod-logs/search/filter/match-mask.ts';
import { planBlock, type WalkQuery } from '../../src/pod-logs/search/scan/block-plan.ts';
import { wordsOf } from '../../src/pod-logs/search/words.ts';

const VERDICTS = { [NO]: 'no', [UNSURE]: 'unsure', [YES]: 'yes' };

function aligned(rows: readonly string[][]): string[] {
  const widthOf = (at: number) => Math.max(...rows.map((row) => row[at]?.length ?? 0));
  return rows.map((row) =>
    row
      .map((cell, at) => cell.padEnd(widthOf(at)))
      .join('  ')
      .trimEnd(),
  );
}

function entryText(latin1: string): string {
  let named = latin1;
  for (const [name, byte] of Object.entries(PLACEHOLDERS))
    named = named.replaceAll(String.fromCharCode(byte), `<${name}>`);
  const text = Buffer.from(named, 'latin1').toString();
  if (text.includes('"')) return `'${text}'`;
  return /^\S+$/.test(text) ? text : `"${text}"`;
}

function columnCells(block: OpenBlock, column: Column): string[] {
  const { layout, codes } = column;
  const entries = layout.pages
    .flatMap((page) => block.page(page).latin1.split('\xff').slice(0, -1))
    .map((text, entry) => `${FIRST_ENTRY + entry}=${entryText(text)}`);
  const numbers = column.numbersOf(codes);
  const kept = numbers === null ? '' : `kept ${numbers.values.join(' ')}`;
  return [`column ${layout.name}`, layout.role, `rows ${codes.join(' ')}`, entries.join(' '), kept];
}

/** The table of words has only hashes, so this looks up the words of `text`. */
export function printBlock(block: OpenBlock, text: string): string[] {
  const hidden = wordsOf(text).filter(({ hash }) => block.locationsOf(hash).parts?.length !== 0);
  const byParts = Map.groupBy(hidden, ({ hash }) => {
    const { parts } = block.locationsOf(hash);
    return parts === null ? 'any part' : `part ${parts.join(', ')}`;
  });
  return [
    ...aligned(block.columns.map((column) => columnCells(block, column))),
    `parts begin at rows ${block.contents.parts.join(' ')}`,
    ...Array.from(
      byParts,
      ([parts, words]) => `hidden in ${parts}: ${words.map((word) => word.text).join(' ')}`,
    ),
  ];
}

export function printVerdicts(
  block: OpenBlock,
  terms: readonly [name: string, query: WalkQuery][],
): string[] {
  const verdictsOf = (query: WalkQuery) =>
    spread(query.filterBlock({ block, isOver: () => false }), block.head.rows);
  return aligned(
    terms.map(([name, query]) => [name, ...Array.from(verdictsOf(query), (one) => VERDICTS[one])]),
  );
}

const withYes = (mask: Uint8Array): number[] => [...mask.keys()].filter((at) => mask[at] === YES);

export function printPlan(block: OpenBlock, query: WalkQuery, readableSinceMs: number): string {
  const steps: string[] = [];
  const sink = {
    takeStreams(summary, mask) {
      steps.push(`count ${withYes(mask).length} of ${summary.size} streams from the summary`);
      return true;
    },
    takeRows(_, mask) {
      steps.push(`count rows ${withYes(mask).join(' ')} from the columns`);
      dropSure(mask);
    },
  };
  // A walk begins its period no earlier than the reader may see.
  const request = { sinceMs: readableSinceMs, untilMs: Number.POSITIVE_INFINITY, isBackward: false };
  const range = { readableSinceMs, partition: { gapsBelow: 0 } };
  const plan = planBlock(block, { query, request, range }, block.head, sink);
  const rows = [...Array(block.head.rows).keys()].filter((row) =>
    plan?.candidates.has(block.head.from + row),
  );
  if (plan !== null) steps.push(`${plan.kind} rows ${rows.join(' ')}`);
  return `plan: ${steps.join(', then ') || 'skip the block'}`;
}

/** The sections that the bytes [from, to) of the file touch. */
export function printSections({ head, contents }: OpenBlock, from: number, to: number): string {
  const starts = Object.entries({
    columns: 0,
    'line sizes': contents.lineBytes[0][0],
    trigrams: contents.placeholderTrigrams[0],
    times: contents.times.steps[0][0],
    footer: head.footerAt,
    'table of words': head.wordsAt,
  });
  return starts
    .filter(([, start], at) => start < to && (starts[at + 1]?.[1] ?? head.sizeBytes) > from)
    .map(([name]) => name)
    .join(', ');
}
