// The templates of line_format and label_format.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { parseLogql } from '../../../../src/pod-logs/search/index.ts';
import { planOf } from '../../../../src/pod-logs/search/logql/plan.ts';
import { template, templateLabels } from '../../../support/logql-templates.ts';
import { NOON_MS } from '../../../support/loki.ts';
import { SEED } from '../../../support/random.ts';

const LABELS = { s: 'größe ß', n: '42', f: '100.1', took: '1m30s', j: '{"k":[1,null,"x"],"b":{"c":1e7}}' };

function rowOf(source: string, labels: object = LABELS) {
  const plan = planOf(parseLogql(`{} | json | line_format ${JSON.stringify(source)}`));
  return plan.rowOf(entryOf(JSON.stringify(labels), NOON_MS + 5120));
}

test('random templates give the text of a naive evaluator', () =>
  fc.assert(
    fc.property(template, templateLabels, ({ text, of }, labels) =>
      assert.equal(rowOf(text, labels).line, of(labels), text),
    ),
    { seed: SEED, numRuns: 300 },
  ));

test('functions and values behave as in Go', () => {
  for (const [source, expected] of Object.entries({
    '{{upper .s}} {{title .s}} {{len .s}} {{trunc 4 .s}} {{substr 4 -1 .s}} {{slice .n 1}}':
      'GRÖßE ß Größe ß 10 grö ße ß 2',
    '{{trimAll "gß " .s}} {{TrimLeft .n "4"}} {{trimSuffix "2" .n}} {{Replace "aaa" "a" "b" 2}}':
      'röße 2 4 bba',
    '[{{alignLeft 3 .s}}{{alignLeft 3 .n}}]{{nindent 1 "a\\nb"}}': '[grö42 ]\n a\n b',
    '{{urlencode "a b&é!"}} {{urldecode "a+%C3%A9"}} {{b64enc .n}} {{b64dec "NDI"}}':
      'a+b%26%C3%A9%21 a é NDI= 42',
    '{{regexReplaceAll "(?P<d>4)|x*" .n "<$d$1x$$>"}} {{regexReplaceAllLiteral "4" .n "$0"}}': '<4$>2<$> $02',
    '{{count "ß" .s}} {{div .n 5}} {{mod -7 4}} {{int .f}} {{add "010" "x" 0x10}} {{mul 4611686018427387904 2}}':
      '2 8 -3 100 24 -9223372036854775808',
    '{{subf .f 100}} {{addf 0.1 0.2}} {{divf 2 3}} {{mulf .n 1e5}} {{round 2.345 1}} {{ceil .f}}':
      '0.1 0.3 0.6666666666666667 4.2e+06 2.3 101',
    '{{duration .took}} {{bytes "2 KiB"}} {{gt (float64 .f) 99.5}} {{eq .n "1" "42"}}': '90 2048 true true',
    '{{printf "%05d %.2f %.0f %8.1e %q %x %t %v%%" -42 0.125 3.5 1234.5 "a\\n" "hi" true 1.5}}':
      '-0042 0.12 4  1.2e+03 "a\\n" 6869 true 1.5%',
    '{{printf "%d %s" .n}} {{print 1 2 "a" 3}}': '%!d(string=42) %!s(MISSING) 1 2a3',
    '{{fromJson .j}} {{(fromJson .j).none}} {{index (fromJson .j) "k" 2}} {{index . "n"}}':
      'map[b:map[c:1e+07] k:[1 <nil> x]] <no value> x 42',
    '{{(fromJson .j).constructor}} {{fromJson .s}}': '<no value> <no value>',
    '{{range $k, $v := fromJson .j}}{{if eq $k "b"}}{{continue}}{{end}}{{$k}}={{len $v}}{{end}}': 'k=3',
    '{{$n := 0}}{{range 9}}{{$n = add $n .}}{{if eq . 3}}{{break}}{{end}}{{end}}{{$n}}{{range 0}}{{else}}!{{end}}':
      '6!',
    '{{__timestamp__}} {{__timestamp__ | date "Mon Jan _2 3:04PM 05.000Z07:00"}}':
      '2023-01-31 12:00:05.12 +0000 UTC Tue Jan 31 12:00PM 05.120Z',
    '{{unixEpochMillis __timestamp__}} {{unixToTime "1675166400" | date "2006-01-02"}}':
      '1675166405120 2023-01-31',
    '{{and .none (div 1 0)}}{{or .n (div 1 0)}}': '42',
  }))
    assert.equal(rowOf(source).line, expected, source);
});

test('a line that a template cannot format stays as it is, with an error', () => {
  for (const source of [
    '{{div 1 .none}}',
    '{{gt .n 5}}',
    '{{duration .s}}',
    '{{substr 3 1 .s}}',
    '{{trunc .n .s}}',
  ]) {
    const row = rowOf(`a${source}`);
    assert.deepEqual([row.line, row.get('__error__')], [JSON.stringify(LABELS), 'TemplateFormatErr'], source);
  }
});

test('mistakes, and what the subset lacks, are refused', () => {
  for (const [source, message] of Object.entries({
    '{{.a}} {{': /without \}\}/,
    '{{if .a}}': /if without end/,
    '{{end}}': /unexpected end/,
    '{{.a .b}}': /unexpected \.b/,
    '{{if .a}}{{$x := 1}}{{end}}{{$x}}': /no variable \$x/,
    '{{break}}': /outside of range/,
    '{{upper}}': /give upper 1 arguments/,
    '{{define "a"}}{{end}}': /function define is not in the supported subset/,
    '{{constructor}}': /function constructor is not in the supported subset/,
    '{{count .a .b}}': /count with a computed expression is not in the supported subset/,
    '{{count "(" .b}}': /character 25/,
    '{{printf "%#v" 1}}': /%# in printf is not in the supported subset/,
    '{{__timestamp__.Unix}}': /method Unix of a time is not in the supported subset/,
    [`{{${'('.repeat(101)}1${')'.repeat(101)}}}`]: /100 deep/,
    [`{{.a${'|trim'.repeat(101)}}}`]: /100 deep/,
    ['{{if 1}}'.repeat(101)]: /100 deep/,
    [`{{add${' 1'.repeat(65)}}}`]: /1 to 64 arguments/,
  }))
    assert.throws(() => rowOf(source), { code: 'invalid-query', message }, source.slice(0, 50));
});

test('the work and the text for one line are bounded', () => {
  for (const source of [
    '{{range 999999999999}}{{end}}',
    '{{range 99}}{{range 99}}{{range 99}}{{end}}{{end}}{{end}}',
    '{{$x := "ab"}}{{range 99}}{{$x = print $x $x}}{{end}}',
    '{{repeat 999999999999 "a"}}',
    '{{repeat 20000 "a"}}',
    '{{$x := repeat 50000 "a"}}{{replace "a" $x $x | len}}',
    '{{$x := repeat 9000 "a"}}{{regexReplaceAll "a+" $x (repeat 9000 "$0") | len}}',
    '{{printf "%9999999d" 1}}',
    '{{alignLeft 999999999999 .s}}',
    '{{indent 9999 (repeat 9999 "\\n")}}',
    '{{fromJson (print (repeat 9999 "[") (repeat 9999 "]"))}}',
  ])
    assert.throws(() => rowOf(source), { code: 'query-too-costly' }, source);
});
