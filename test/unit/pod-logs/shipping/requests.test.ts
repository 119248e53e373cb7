// The size limits of requests and records, and what replaces those that the loggers reject.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  encodeRequests,
  encodeResource,
  entriesOf,
  piecesOf,
} from '../../../../src/pod-logs/shipping/otlp.ts';
import { sequelOf } from '../../../../src/pod-logs/shipping/rejections.ts';

const MiB = 1024 * 1024;
const WEB = encodeResource({ 'k8s.pod.name': 'web' });
const labelled = (chars: number) => encodeResource({ label: 'x'.repeat(chars) });
const entryOf = (text: string, resource = WEB, seconds = 1) => ({
  resource,
  attributes: [],
  seconds,
  nanos: 0,
  text,
});
const textsOf = (requests) => requests.flatMap(entriesOf).map(({ text }) => text);

test('no request exceeds a proxy’s limit, whatever makes it large', () => {
  for (const entries of [
    Array.from({ length: 40 }, (_, at) => entryOf(`${at}${'語'.repeat(20_000)}`)),
    Array.from({ length: 50_000 }, () => entryOf('')),
    Array.from({ length: 30 }, (_, at) => entryOf(`${at}`, labelled(100_000))),
    // The second request repeats the resource.
    Array(30).fill(entryOf('x'.repeat(50_000), labelled(600_000))),
  ]) {
    const requests = encodeRequests(entries, 0);
    assert.ok(requests.every(({ plainBytes }) => plainBytes < MiB));
    assert.equal(textsOf(requests).join(), entries.map(({ text }) => text).join());
  }
});

test('a large resource counts for each record, since the loggers may store it with each', () => {
  assert.ok(encodeRequests(Array(1000).fill(entryOf('', labelled(100_000))), 0).length > 5);
});

test('a record above the limit has a request of its own, and no request is empty', () => {
  const counts = (...texts: string[]) =>
    encodeRequests(
      texts.map((text) => entryOf(text)),
      0,
    ).map(({ count }) => count);
  assert.deepEqual([counts(), counts('x'.repeat(MiB), 'a', 'b')], [[], [1, 2]]);
});

test('half a surrogate pair becomes valid UTF-8', () => {
  assert.deepEqual(textsOf(encodeRequests([entryOf('a\ud83db')], 0)), ['a\ufffdb']);
});

test('a text is cut only if its JSON is too large, and never inside a character', () => {
  assert.equal(piecesOf('x'.repeat(256 * 1024)).length, 1);
  const text = `${'\x01'.repeat(128 * 1024 - 1)}😀${'\x01'.repeat(100_000)}`;
  const pieces = piecesOf(text);
  assert.deepEqual(
    pieces.map((piece) => piece.isWellFormed()),
    [true, true],
  );
  assert.ok(pieces.join('') === text);
});

test('the notices take the pod and time of the records that are largest when stored', () => {
  const entries = [
    entryOf('x'.repeat(300), WEB, 1),
    entryOf('\x01'.repeat(100), WEB, 2),
    entryOf('é', labelled(1000), 3),
  ];
  const { requests, lostRecords } = sequelOf(
    encodeRequests(entries, 0)[0],
    { kind: 'stored', rejected: 2 },
    0,
  );
  assert.deepEqual(
    requests
      .flatMap(entriesOf)
      .map(({ text, seconds, resource }) => [text.split(' ').at(-1), seconds, resource.length]),
    [
      ['lost_bytes=100', 2, WEB.length],
      ['lost_bytes=2', 3, labelled(1000).length],
    ],
  );
  assert.equal(lostRecords, 2);
});
