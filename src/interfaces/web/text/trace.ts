// Stack traces. One that is a single record is folded to its errors. One that was stored as a record per line is put back in order.

import type { Marked } from '../../../common/display/line.ts';
import { hasTime } from '../../../common/display/line.ts';
import type { Row } from '../search/requests.ts';
export type TextLine = Marked & { isFrame: boolean };

const TRACE_LINE = /^\s+\S|^(?:Caused by:|Traceback |goroutine \d)|^[\w.$]*(?:Exception|Error)(?::|$)/;
/** Indented lines before this are text, as .NET writes each message below its level. */
const FIRST_FRAME = /^\s+(?:at |File "|from \S+:\d)|^goroutine \d/;
/** Frames are indented, except Go's functions and the marks that .NET and Node put between frames. */
const FRAME =
  /^(?:\s(?!\s*(?:---> |Caused by:|Suppressed:))|$|goroutine \d|created by |--- End of |[\]}]+$|[\w./-]+\.[\w.*()[\]]+\(.*\)$|panic\()/;

/** The lines of a text, each with its part of the highlights. */
export function linesOf({ text, highlights }: Marked): TextLine[] {
  let next = 0;
  let isTrace = false;
  return text.split('\n').map((line, at) => {
    const start = next;
    next += line.length + 1;
    const within = highlights
      .map((range) => range.map((end) => Math.max(0, Math.min(line.length, end - start))))
      .filter(([from, to]) => from !== to);
    isTrace ||= at > 0 && FIRST_FRAME.test(line);
    return { text: line, highlights: within, isFrame: isTrace && FRAME.test(line) };
  });
}

/** The lines that say what failed, and the frames that the query matches. `folded` counts the frames left out after each. */
export function foldFrames(marked: Marked): (TextLine & { folded: number })[] {
  const kept: (TextLine & { folded: number })[] = [];
  for (const line of linesOf(marked)) {
    if (line.text.trim() === '') continue;
    const last = kept.at(-1);
    if (last !== undefined && line.isFrame && line.highlights.length === 0) last.folded += 1;
    else kept.push({ ...line, folded: 0 });
  }
  return kept;
}

/** Adjacent records of different containers do not belong together. */
const placeOf = ({ topic, partition, offset, source }: Row, step = 0) =>
  `${topic} ${partition} ${offset + step} ${source?.pod} ${source?.container}`;

/** A line of a stack trace has the time at which it was stored, which would mislead below its error. */
export const continues = (row: Row, above?: Row) =>
  above !== undefined &&
  placeOf(above, 1) === placeOf(row) &&
  row.isPlain &&
  TRACE_LINE.test(row.message) &&
  !hasTime(row.message);

/** The lines at the start of `rows` that are a stack trace. `rows`: from top to bottom. */
export function traceAtStart(rows: readonly Row[]) {
  const end = rows.findIndex(({ message }) => !TRACE_LINE.test(message));
  const trace = rows.slice(0, end < 0 ? undefined : end);
  return trace.some(({ message }) => /^\s/.test(message)) ? trace : [];
}

/** Moves the lines of each stack trace below the line that was stored before them, from top to bottom. */
export function withTracesUpright(rows: readonly Row[]) {
  const byPlace = new Map(rows.map((row) => [placeOf(row), row]));
  const traceAfter = (first: Row) => {
    if (TRACE_LINE.test(first.message) && byPlace.has(placeOf(first, -1))) return [];
    const lines = [];
    for (
      let next = byPlace.get(placeOf(first, 1));
      next && TRACE_LINE.test(next.message);
      next = byPlace.get(placeOf(next, 1))
    )
      lines.push(next);
    return traceAtStart(lines);
  };
  const traces = rows.map(traceAfter);
  const moved = new Set(traces.flat());
  return rows.flatMap((row, at) => (moved.has(row) ? [] : [row, ...(traces[at] ?? [])]));
}
