// Stored data: converts how far the OpenTelemetry Collector has read the files of one container into a position of this collector.
import type { Position } from '../container.ts';
import type { Files, OpenFile } from '../files.ts';
import { LINE_FEED } from '../format.ts';
import { readHead } from '../open-all.ts';
import type { FilePosition, Marks } from '../rotations.ts';
import type { KnownFile } from './state.ts';

/** Beyond the end of any file. Infinity is no JSON. */
const END = 2 ** 40;
/** No file has this head, so the log gets a notice that a file is missing. */
const MISSING: FilePosition = { head: '0:0', from: 0 };

interface Found {
  readonly head: string;
  /** Null if the Collector does not know the file. */
  readonly offset: number | null;
  /** Of a rotated file that is not compressed. */
  readonly finalBytes: number;
  /** The Collector reads only the link to Docker's current file, and forgets the earlier ones. */
  readonly isFormerOfDocker: boolean;
}

function offsetIn(file: OpenFile, known: readonly KnownFile[]): number | null {
  const offsets = known
    .filter(({ firstBytes }) => firstBytes.length > 0 && file.read(0, firstBytes.length)?.equals(firstBytes))
    .map(({ offset }) => Math.min(offset, END));
  if (offsets.length === 0) return null;
  const offset = offsets.reduce((least, one) => Math.min(least, one));
  if (offset === 0 || offset === END || file.isCompressed) return offset;
  // The offset has no checksum.
  return file.read(offset - 1, 1)?.[0] === LINE_FEED ? offset : 0;
}

/** Oldest first. */
function foundFiles(files: Files, path: string, known: readonly KnownFile[]): Found[] {
  return [...files.rotationsOf(path), path].flatMap((name) => {
    const file = files.open(name) ?? files.open(`${name}.gz`);
    if (file === null) return [];
    try {
      const head = readHead(file);
      if (head === null) return [];
      const finalBytes = file.isCompressed || name === path ? END : file.stat().sizeBytes;
      return { head, offset: offsetIn(file, known), finalBytes, isFormerOfDocker: !name.startsWith(path) };
    } finally {
      file.close();
    }
  });
}

/**
 * After a rollback, this collector has a position too. The lines before either position are stored or queued, so each file continues at
 * the later one. Undefined means that the position stays as it is. Throws the errors of the log files.
 */
export function positionAfter(
  files: Files,
  path: string,
  known: readonly KnownFile[],
  own: Position | undefined,
): Position | undefined {
  const found = foundFiles(files, path, known);
  const firstKnown = found.findIndex(({ offset }) => offset !== null);
  if (firstKnown < 0)
    return own === undefined && found.length > 0
      ? { files: [MISSING], unreadBytes: 0, seconds: 0 }
      : undefined;
  const firstOwn = found.findIndex(({ head }) => head === own?.files[0]?.head);
  const positions: FilePosition[] = [];
  for (const [at, { head, offset, finalBytes, isFormerOfDocker }] of found.entries()) {
    const saved = own?.files.find((one) => one.head === head);
    const from = Math.max(offset ?? 0, saved?.from ?? 0);
    const isPassed = at < firstOwn || (isFormerOfDocker && at < firstKnown) || from >= finalBytes;
    if (isPassed && positions.length === 0 && at < found.length - 1) continue;
    const [stdout = 0, stderr = 0, damaged = 0] = saved?.marks ?? [];
    const marks: Marks = [Math.max(from, stdout), Math.max(from, stderr), Math.max(from, damaged)];
    // The Collector reads several files at once. Only the marks of a later file are saved again while an earlier one is read.
    positions.push({ head, from: positions.length === 0 ? from : 0, marks });
  }
  return { files: positions, unreadBytes: 0, seconds: own?.seconds ?? 0 };
}
