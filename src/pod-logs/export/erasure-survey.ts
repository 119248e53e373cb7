// Looks at a table for dlog erase: before it, for the plan and for obstacles, and afterwards, for what is left.

import { without } from '../../common/lib/spans.ts';
import { findBackup, keepsVersions, type Stores } from '../../storage/bucket/index.ts';
import type { ErasedTopic } from '../../storage/log/index.ts';
import { fileAt, keyOf } from './files.ts';
import { type Place, UNFINISHED } from './folder.ts';
import { SavedLog } from './saved-log.ts';
import { ownershipOf } from './takeovers.ts';

const PROBE = '_erased/probe';

export interface TableSurvey {
  /** Why the table cannot be erased; null if it can. */
  readonly obstacle: string | null;
  /** The keys of the files that have only erased offsets, and of those that also have others. */
  readonly whole: readonly string[];
  readonly partly: readonly string[];
  /** The keys of the other files that may have rows which tombstones have deleted. */
  readonly keyed: readonly string[];
  /** The topics in whose folders those files are. The default topic may have had other names. */
  readonly topics: readonly string[];
  /** The copies that no export removes. */
  readonly remaining: readonly string[];
}

/**
 * `source` is the URL of a backup. `erased` is a planned erasure, or the name of a topic whose erasure the backup has. With
 * null, only the table as a whole is checked.
 */
export async function surveyTable(
  { stores, source, place }: { readonly stores: Stores; readonly source: string; readonly place: Place },
  erased: ErasedTopic | string | null,
): Promise<TableSurvey> {
  const log = await SavedLog.open(stores, await findBackup(stores, source));
  const topics =
    erased === null || typeof erased === 'string'
      ? log.erased.filter(({ name }) => name === erased)
      : [erased];
  const { owned, successor } = await ownershipOf(place, log.folder);
  const found = { whole: [] as string[], partly: [] as string[], keyed: [] as string[] };
  const folders = new Set<string>();
  const remaining = new Set<string>();
  let obstacle =
    successor === undefined ? null : `${successor} has taken over the files of this log in ${place.url}`;
  let isOurs = false;
  for await (const name of place.list('', true)) {
    if (name.startsWith(`${UNFINISHED}/`))
      remaining.add(`${place.url}/${UNFINISHED} has files of a running or killed export`);
    isOurs ||= name.includes(log.folder);
    const file = fileAt(name);
    if (file === null || file.isMarker) continue;
    if (file.log !== log.folder && !Object.hasOwn(log.backup.sources, file.log)) continue;
    isOurs = true;
    const spans = log.erasedIn(file, topics);
    const isKeyed = topics.some(({ tombstones }) => file.from < (tombstones?.[file.id] ?? 0));
    if (spans.length === 0 && !isKeyed) continue;
    if (!log.continues(file)) {
      remaining.add(`${place.url} has these records in files of the release ${file.release}`);
      continue;
    }
    if (!owned.has(file.log))
      obstacle ??= `${place.url} has files of ${file.log}: export once with --take-over first`;
    folders.add(file.topic);
    if (spans.length === 0) found.keyed.push(keyOf(file));
    else found[without(file, spans).length === 0 ? 'whole' : 'partly'].push(keyOf(file));
  }
  if (!isOurs) obstacle = `${place.url} has no file of this log`;
  if (obstacle === null) {
    // This shows missing permissions and versioning.
    await place.put(PROBE, Buffer.alloc(0));
    await place.get(PROBE);
    await place.remove(PROBE);
  }
  return {
    obstacle,
    ...found,
    topics: [...folders],
    remaining: [...remaining, ...(await keepsVersions(place))],
  };
}
