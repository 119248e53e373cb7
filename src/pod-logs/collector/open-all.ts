// Opens all files of one log, and puts them in the order in which they were written.
import { basename } from 'node:path';
import type { Files, OpenFile } from './files.ts';
import { headOf, secondsOfHead } from './format.ts';

export interface Opened {
  readonly file: OpenFile;
  readonly head: string | null;
  /** Identifies a rotated file that has no head. Null for the live file. */
  readonly name: string | null;
}

/** An unreadable file has no head. Its first read reports the error. */
export function readHead(file: OpenFile): string | null {
  try {
    return headOf(file);
  } catch {
    return null;
  }
}

export const isSameFile = (one: Opened, other: { file: OpenFile | null; head: string | null }): boolean =>
  one.file.inode === other.file?.inode || (one.head !== null && one.head === other.head);

/** Oldest first. The caller closes the files. */
export function openAll(files: Files, path: string): Opened[] {
  const opened: Opened[] = [];
  const add = (file: OpenFile | null, name: string | null): void => {
    const one = file && { file, head: readHead(file), name };
    if (one === null || opened.some((other) => isSameFile(one, other))) file?.close();
    else opened.push(one);
  };
  try {
    // The directory is listed after the live file is opened. A rotation in between then shows a file twice, and hides none.
    add(files.open(path), null);
    for (const rotated of files.rotationsOf(path))
      add(files.open(rotated) ?? files.open(`${rotated}.gz`), basename(rotated));
  } catch (error) {
    for (const { file } of opened) file.close();
    throw error;
  }
  return [
    ...byTime(opened.filter(({ name }) => name !== null)),
    ...opened.filter(({ name }) => name === null),
  ];
}

/** The kubelet names files by the local time, which goes back each autumn. A file without a time stays after its predecessor. */
function byTime(rotated: readonly Opened[]): Opened[] {
  let seconds = 0;
  const timed = rotated.map((one) => {
    seconds = secondsOfHead(one.head ?? '0') || seconds;
    return { one, seconds };
  });
  return timed.sort((one, other) => one.seconds - other.seconds).map(({ one }) => one);
}
