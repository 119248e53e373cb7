// The topics and groups of a snapshot as JSON. It can be tens of MB, so it is written in pieces, and the groups at its end are parsed so too.
// The bytes are those of JSON.stringify. A table of the usual size is one piece, and never waits for a turn of the event loop.

import { isGeneratorObject } from 'node:util/types';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { Steps } from '../../../common/lib/turns.ts';
import { FORMAT } from '../format/levels.ts';
import { TopicTable } from './topic-table.ts';

const PIECE_BYTES = 128 * 1024;
/** Neither can occur within a text, where quotes are escaped. */
const GROUPS_BEGIN = ',"groups":[';
const LAST_FIELD_OF_GROUP = ',"idleSinceMs":';
const END = ']}';
/** Far above what the limits of topics, packs and groups allow. */
const JSON_MAX_BYTES = 256 * 1024 * 1024;

/** The JSON is that of the table at the call, whenever the steps run. */
export function encodeTopics(topics: TopicTable): Steps<Buffer[]> {
  const json = inPieces(textsOf(topics.saved()));
  // Stored data: the tables of a lower level are not zipped.
  return topics.format < FORMAT.namespaces ? json : zipped(json);
}

/** Each segment and each backup has a snapshot, and 10,000 topics are 5 MB of JSON. Pieces of gzip, one after the other, are gzip too. */
function* zipped(encoding: Steps<Buffer[]>): Steps<Buffer[]> {
  const pieces: Buffer[] = [];
  for (const json of yield* encoding)
    for (let at = 0; at < json.length; at += PIECE_BYTES) {
      if (pieces.length > 0) yield;
      pieces.push(gzipSync(json.subarray(at, at + PIECE_BYTES), { level: 1 }));
    }
  return pieces;
}

function unzipped(bytes: Buffer): Buffer | null {
  try {
    return gunzipSync(bytes, { maxOutputLength: JSON_MAX_BYTES });
  } catch {
    return null;
  }
}

const hasIterator = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && Object.values(value).some(isGeneratorObject);

/** The JSON of a value in which iterators stand for arrays, with a text for each of their elements. */
function* textsOf(value: unknown): Generator<string, void, void> {
  let comma = '';
  if (isGeneratorObject(value)) {
    yield '[';
    for (const element of value) {
      yield comma + JSON.stringify(element);
      comma = ',';
    }
    yield ']';
  } else if (hasIterator(value)) {
    yield '{';
    for (const [name, inner] of Object.entries(value)) {
      if (inner === undefined) continue;
      yield `${comma}"${name}":`;
      yield* textsOf(inner);
      comma = ',';
    }
    yield '}';
  } else yield JSON.stringify(value);
}

function* inPieces(texts: Iterable<string>): Steps<Buffer[]> {
  const pieces: Buffer[] = [];
  let text = '';
  for (const next of texts) {
    text += next;
    if (text.length < PIECE_BYTES) continue;
    pieces.push(Buffer.from(text));
    text = '';
    yield;
  }
  return [...pieces, Buffer.from(text)];
}

/** Null if the JSON is invalid. `offset` is the log offset of the snapshot. */
export function* decodeTopics(bytes: Buffer, version: number, offset: number): Steps<TopicTable | null> {
  const json = version < FORMAT.namespaces ? bytes : unzipped(bytes);
  if (json === null) return null;
  try {
    if (json.length <= PIECE_BYTES) return TopicTable.fromJSON(json.toString(), version, offset);
    const end = json.length - END.length;
    let at = json.indexOf(GROUPS_BEGIN) + GROUPS_BEGIN.length;
    if (json.toString('utf8', end) !== END) return null;
    yield;
    const topics = yield* TopicTable.restoring(json.toString('utf8', 0, at) + END, version, offset);
    while (at < end) {
      const last = json.indexOf(LAST_FIELD_OF_GROUP, at + PIECE_BYTES);
      const to = last < 0 ? end : json.indexOf('}', last) + 1;
      for (const group of JSON.parse(`[${json.toString('utf8', at, to)}]`)) topics.groups.restore(group);
      at = to + ','.length;
      yield;
    }
    return topics;
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof TypeError) return null;
    throw error;
  }
}
