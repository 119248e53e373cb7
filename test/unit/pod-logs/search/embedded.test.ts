// JSON within a line of text gives fields, and changes nothing else about the line.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FieldList } from '../../../../src/pod-logs/search/aggregate/field-list.ts';
import { readerOf, visibleEmbeddedOf } from '../../../../src/pod-logs/search/fields/entry.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { forRows, YES } from '../../../../src/pod-logs/search/filter/match-mask.ts';
import { PATTERNS } from '../../../../src/pod-logs/search/filter/patterns.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { keyReaderOf } from '../../../../src/pod-logs/search/scan/context-key.ts';
import { indexed } from '../../../support/search-block.ts';
import { START_MS } from '../../../support/search-model.ts';

const parsed = (line) => entryOf(line, START_MS);
const pairsOf = (line) => visibleEmbeddedOf(parsed(line)).map((pair) => pair.join('='));
const blockOf = (lines, sizes) =>
  indexed(
    lines.map((text) => ({ value: Buffer.from(text) })),
    sizes,
  );

describe('embedded fields', () => {
  for (const [name, line, ...expected] of [
    ['winston', 'info: served {"req":{"path":"/pay"},"status":503}', 'req.path=/pay', 'status=503'],
    [
      'zap, before a trace',
      'WARN\tweb.go:9\tserved\t{"status": 503}\nmain.main\n\tf( {"a":1} )',
      'status=503',
    ],
    ['Monolog', '[2026-01-31T10:00:00+00:00] shop.INFO: user {id} {"id":7} {"ms":9} []', 'id=7', 'ms=9'],
    ['indented JSON', 'settings {\n  "ports": [\n    80,\n    81\n  ]\n}', 'ports=80', 'ports=81'],
    ['a wrapped line', '{"log":"served {\\"status\\":503}\\n","stream":"stdout"}', 'status=503'],
    [
      'escapes',
      String.raw`x {"a":"\"\/\\n\n b","b":"Zo\u00eb\nat"}`,
      'a="/\\n\n b',
      String.raw`b=Zo\u00eb\nat`,
    ],
    ['the value of a pair', 'sent body={"a": {"b":1} } {"status":503}', 'status=503'],
    ['an array', 'sent [{"a":1}, {"a":2}]'],
    ['a cut object', 'sent {"a":1, "b": {"c":2} , "d'],
    ['the message of a JSON line', '{"level":30,"msg":"sent {\\"a\\":1}"}'],
    ['JSON after a prefix', 'cart-1  | {"level":30}'],
  ])
    it(`of ${name}`, () => assert.deepEqual(pairsOf(line), expected));

  it('give way to the fields of the line and of its wrapping', async () => {
    const lines = [
      'served status=200 {"status":503}',
      '{"severityNumber":9,"attributes":{"status":200},"message":"served {\\"status\\":503}"}',
    ];
    for (const line of lines) {
      assert.deepEqual(readerOf('status')(parsed(line)), ['200']);
      assert.deepEqual(pairsOf(line), []);
    }
    using one = await blockOf([...lines, 'served {"status":503}']);
    assert.equal(one.check(queryOf('status:503')), 0);
    assert.equal(one.checkField('status'), 0);
  });

  it('imitate no level, time, source, label or mark', () => {
    const names =
      `level time service msg namespace stream log.iostream k8s.pod.label.app dlog.reader headers.h
      resource.attributes.k8s.pod.name \0critical \0label.job`.split(/\s+/);
    const entry = parsed(`sent {${names.map((name) => `"${name}":"fatal"`)},"hostname":"a","ts":1600000000}`);
    for (const name of names) assert.ok(!readerOf(name)(entry).includes('fatal'), name);
    assert.partialDeepStrictEqual(entry, { level: null, service: null, source: null, timeMs: START_MS });
    assert.deepEqual(readerOf('namespace_extracted')(entry), ['fatal']);
    assert.deepEqual(keyReaderOf(null)(entry), []);
  });

  it('change no pattern, and no result of a term without a field', () => {
    const entry = parsed('served {"status":503}');
    assert.doesNotMatch(PATTERNS.ofEntry(entry), /503/);
    assert.equal(queryOf('/^503$/').matches(entry), false);
  });

  it('take no column from other fields, and are read from the records if they get none', async () => {
    const lines = ['x {"a":1,"b":2}', 'x {"c":3,"d":4,"e":5,"f":6,"g":7,"h":8}', 'x own=1 c', 'x {"a":"c"}'];
    using one = await blockOf(lines, { columns: 6 });
    const unsure = ['own:1', 'a:1', 'h:8'].map((text) => one.check(queryOf(text), text));
    assert.deepEqual(unsure, [0, 0, 1]);
    const mask = forRows(lines.length, YES);
    new FieldList({ sample: 10 }, true).takeRows(one.block, mask);
    assert.deepEqual([mask.indexOf(YES), mask.lastIndexOf(YES)], [1, 1]);
  });
});
