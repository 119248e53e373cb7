// How far the scrubber has come, so that a logger that restarts often still completes its checks. The file is only a cache: without it,
// the logger checks its whole log again.

import { readFile, rename, writeFile } from 'node:fs/promises';
import { finite, listOf, nullable, object, text, whole } from '../../common/lib/shapes.ts';
import type { LogOffset } from '../../storage/log/index.ts';

const FILE = 'scrub.json';
/** Further segments with damage are found again by the next check. */
const DAMAGED_MAX = 1024;

export interface Progress {
  /** When the last check of the whole log ended, in milliseconds since 1970. */
  readonly completedMs: number | null;
  /** The offsets that the present check has yet to read. */
  readonly remaining: { readonly from: LogOffset; readonly until: LogOffset } | null;
  /** The bases of the segments that wait for a repair. */
  readonly damaged: readonly LogOffset[];
}

export interface ProgressStore {
  readonly value: Progress;
  /** Never rejects. */
  save(change: Partial<Progress>): Promise<void>;
}

const NOTHING_CHECKED: Progress = { completedMs: null, remaining: null, damaged: [] };

const isSaved = object({
  uid: text,
  completedMs: nullable(finite),
  remaining: nullable(object({ from: whole, until: whole })),
  damaged: listOf(whole, DAMAGED_MAX),
}) as (value: unknown) => value is Progress & { readonly uid: string };

/** `uid` is that of the log. A log that replaces another one begins anew. */
export async function loadProgress(directory: string, uid: string): Promise<ProgressStore> {
  const path = `${directory}/${FILE}`;
  const saved: unknown = await readFile(path, 'utf8')
    .then(JSON.parse)
    .catch(() => null);
  let value = isSaved(saved) && saved.uid === uid ? saved : NOTHING_CHECKED;
  let saving = Promise.resolve();
  const write = async (): Promise<void> => {
    const damaged = value.damaged.slice(0, DAMAGED_MAX);
    await writeFile(`${path}.tmp`, `${JSON.stringify({ ...value, damaged, uid })}\n`);
    await rename(`${path}.tmp`, path);
  };
  return {
    get value() {
      return value;
    },
    save(change) {
      value = { ...value, ...change };
      // A full volume is reported elsewhere, and must not stop the checks.
      saving = saving.then(write).catch(() => {});
      return saving;
    },
  };
}
