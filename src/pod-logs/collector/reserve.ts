// While the state disk is full, no position can be saved. The containers with lines that are not in the queue are then listed in a file
// whose space was taken beforehand, so that the next collector can report those whose files are gone.
import { closeSync, constants, fdatasyncSync, fstatSync, openSync, readFileSync, writeSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import type { SavedPosition } from './queue.ts';

export type Unsaved = Pick<SavedPosition, 'unreadBytes' | 'seconds' | 'withheld'>;

/** `batch` is the number of the queue's last batch. A later batch makes the list obsolete. Neither method throws. */
export interface Reserve {
  read(batch: number): [key: string, unsaved: Unsaved][];
  /** Leaves out the last ones if there is no room for all. */
  write(batch: number, containers: readonly [key: string, unsaved: Unsaved][]): void;
}

/** For more than 1,000 containers with usual names. */
const RESERVE_BYTES = 256 * 1024;

export function reserveAt(path: string): Reserve {
  let written = '';
  function change(call: (descriptor: number) => void): void {
    try {
      const descriptor = openSync(path, constants.O_WRONLY | constants.O_CREAT, 0o600);
      try {
        call(descriptor);
      } finally {
        closeSync(descriptor);
      }
    } catch {
      // The collector warns that the queue cannot be written.
    }
  }
  function overwrite(text: string): void {
    if (text === written) return;
    change((descriptor) => {
      writeSync(descriptor, text, 0);
      fdatasyncSync(descriptor);
      written = text;
    });
  }
  change((descriptor) => {
    const { size } = fstatSync(descriptor);
    if (size < RESERVE_BYTES) writeSync(descriptor, '\n'.repeat(RESERVE_BYTES - size), size);
  });
  return {
    read(batch) {
      const list = listIn(path);
      return list?.batch === batch ? list.containers : [];
    },
    write(batch, containers) {
      for (let count = containers.length; ; count = Math.floor(0.9 * count)) {
        const json = JSON.stringify({ batch, containers: containers.slice(0, count) });
        const text = `${crc32(json)}\n${json}\n`;
        if (Buffer.byteLength(text) <= RESERVE_BYTES) return overwrite(text);
      }
    },
  };
}

/** Null if the file is missing, unused or torn. */
function listIn(path: string): { batch: number; containers: [string, Unsaved][] } | null {
  try {
    const [crc, json = ''] = readFileSync(path, 'utf8').split('\n', 2);
    return crc === String(crc32(json)) ? JSON.parse(json) : null;
  } catch {
    return null;
  }
}
