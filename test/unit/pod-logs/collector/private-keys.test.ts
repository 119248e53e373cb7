import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { PrivateKeys } from '../../../../src/pod-logs/collector/private-keys.ts';
import { createMask } from '../../../../src/pod-logs/shipping/mask.ts';
import { pathOf, SimulatedNode } from '../../../simulation/collector/node.ts';
import { Random, SEED } from '../../../support/random.ts';

const WEB = pathOf('web');
const mask = createMask({ presets: ['passwords', 'tokens'], fields: [], expressions: [] });
const fence = (word: string, label = 'PRIVATE KEY') => `-----${word} ${label}-----`;
const [BEGIN, END] = [fence('BEGIN'), fence('END')];

function bodyOf(sizeBytes: number, width = 64, seed = 1): string[] {
  const random = new Random(seed);
  const bytes = Buffer.from(Array.from({ length: sizeBytes }, () => random.below(256)));
  return bytes.toString('base64').match(new RegExp(`.{1,${width}}`, 'g'));
}

const BODY = bodyOf(100);
const HIDDEN = ['***', '***', '***'];

function masked(lines: string[], maskRecord = mask): string[] {
  const keys = new PrivateKeys(false, maskRecord);
  return lines.map((line) => keys.mask(line));
}

test('each line of a key is masked, whatever surrounds it', async () => {
  const keys = fc.record({
    label: fc.constantFrom('PRIVATE KEY', 'RSA PRIVATE KEY', 'OPENSSH PRIVATE KEY', 'PGP PRIVATE KEY BLOCK'),
    headers: fc.constantFrom([], [''], ['Proc-Type: 4,ENCRYPTED', 'DEK-Info: AES-128-CBC,0A1B', '']),
    sizeBytes: fc.integer({ min: 48, max: 3300 }),
    width: fc.constantFrom(64, 76),
    seed: fc.nat(),
    form: fc.constantFrom('$', '    $', '12:00:00 INFO $', 'msg=$ a=1', '{"msg":"$"}', '"\\t$\\n" +'),
  });
  const check = ({ label, headers, sizeBytes, width, seed, form }) => {
    const body = bodyOf(sizeBytes, width, seed);
    // A last line that could be a word is kept.
    fc.pre(/[a-z][A-Z\d]|=/.test(body.at(-1)));
    const block = (lines) =>
      [fence('BEGIN', label), ...headers, ...lines, fence('END', label), BODY[0]].map((line) =>
        form.replace('$', line),
      );
    assert.deepEqual(masked(block(body)), block(body.map(() => '***')));
  };
  await fc.assert(fc.property(keys, check), { seed: SEED, numRuns: 200 });
});

test('a key is masked around the lines of other threads, in pieces, and next to its fences', () => {
  const [first, second, last] = BODY;
  assert.deepEqual(
    masked([
      `${END} key: ${BEGIN}`,
      'GET / 200',
      first.slice(0, 30),
      first.slice(30),
      'ok',
      second,
      last + END,
    ]),
    [`${END} key: ${BEGIN}`, 'GET / 200', '***', '***', 'ok', '***', `***${END}`],
  );
});

test('certificates, public keys and the lines after a key on one line stay', () => {
  const blocks = ['CERTIFICATE', 'PUBLIC KEY', 'PGP PUBLIC KEY BLOCK'].map((label) => [
    fence('BEGIN', label),
    ...BODY,
    fence('END', label),
  ]);
  for (const lines of [
    ...blocks,
    [BEGIN, ...blocks[0]],
    [`${BEGIN}***${END}`, ...BODY],
    ['PRIVATE KEY', ...BODY],
  ])
    assert.deepEqual(masked(lines), lines);
});

test('a BEGIN line without an END hides no ordinary line', () => {
  const ordinary = ['done', 'Stop', 'FAIL', '1234', 'step1', '', 'GET /cart 200', '{"msg":"started"}'];
  const long = ['0a1b'.repeat(16), '0A1B'.repeat(16), `open ${'/var/lib/app'.repeat(6)}`];
  for (const line of [...ordinary, ...long]) {
    assert.deepEqual(masked([BEGIN, line]), [BEGIN, line]);
    if (!long.includes(line)) assert.deepEqual(masked([BEGIN, BODY[0], line]), [BEGIN, '***', line]);
  }
  assert.deepEqual(masked([BEGIN, 'ipv6']), [BEGIN, 'ipv6']);
  assert.deepEqual(masked([BEGIN, ...BODY, 'ipv6']), [BEGIN, ...HIDDEN, 'ipv6']);
  assert.equal(masked([BEGIN, ...ordinary.slice(0, 5), BODY[0]]).at(-1), '***');
  assert.equal(masked([BEGIN, ...ordinary.slice(0, 6), BODY[0]]).at(-1), BODY[0]);
  assert.equal(masked([BEGIN, ...Array(1001).fill(BODY[0])]).indexOf(BODY[0]), 1001);
});

test('a token after a BEGIN line is not masked in part, which would hide its rest from the mask of records', () => {
  const [run] = bodyOf(60, 80).map((line) => line.replaceAll(/[+/]/g, 'a'));
  for (const token of [`eyJhbGciOiJIUzI1NiJ9.${run}.hunter2`, `sk-ant-api03-${run}_hunter2`])
    assert.equal(mask(masked([BEGIN, `using ${token} now`])[1]), 'using *** now');
});

test('the mask of keys reveals nothing that the mask of records alone hides', async () => {
  const SECRET = 'Zq7~Zq7';
  const full = createMask({ presets: ['passwords', 'tokens'], fields: ['pin'], expressions: ['card#\\S+'] });
  const names = ['_password=', '.token: ', '-pin=', 'pwd=', '_secret":"', 'card#', '/mysql -p', '://ann:'];
  const part = fc.oneof(
    fc.constantFrom(...BODY, ' ', '"', '@db', '\\n', 'ok', END),
    fc.tuple(fc.constantFrom('', ...BODY), fc.constantFrom(...names)).map((two) => two.join('') + SECRET),
  );
  const line = fc.array(part, { minLength: 1, maxLength: 4 }).map((parts) => parts.join(''));
  const count = (text: string) => full(text).split('Zq7').length;
  const check = (lines: string[]) => {
    for (const [at, text] of masked([BEGIN, ...lines], full)
      .slice(1)
      .entries())
      assert.ok(count(text) <= count(lines[at]), text);
  };
  await fc.assert(fc.property(fc.array(line, { maxLength: 3 }), check), { seed: SEED, numRuns: 300 });
});

test('a line is masked as a whole only if the two masks get in the way of each other', () => {
  const node = new SimulatedNode({ mask }).start();
  node.print(WEB, [BEGIN, `a ${BODY[0]}_password=hunter2`, `b ${BODY[0]} password=hunter2`]);
  assert.deepEqual(node.run().textsOf('web'), [BEGIN, '***', 'b *** password=***']);
});

test('a key affects no other stream or container, and needs the preset', () => {
  const node = new SimulatedNode({ mask }).start();
  node.print(WEB, [BEGIN]);
  node.run(500).print(WEB, BODY, 'stderr');
  node.print(pathOf('other'), BODY);
  node
    .run(500)
    .start()
    .print(WEB, [...BODY, END]);
  node.print(WEB, BODY, 'stderr');
  assert.deepEqual(
    [node.run().textsOf('web', 'stdout'), node.textsOf('web', 'stderr'), node.textsOf('other')],
    [[BEGIN, ...HIDDEN, END], [...BODY, ...BODY], BODY],
  );
  const plain = new SimulatedNode({ settings: { mask: { presets: ['passwords'] } } }).start();
  plain.print(WEB, [BEGIN, ...BODY]);
  assert.deepEqual(plain.run().textsOf('web'), [BEGIN, ...BODY]);
});

test('a key stays masked when the collector is killed after any of its lines', () => {
  const lines = [BEGIN, ...BODY, END, 'started'];
  for (const multiline of [false, true])
    for (let count = 1; count < lines.length; count += 1)
      for (const pauseMs of [500, 4000]) {
        const node = new SimulatedNode({ mask, settings: { multiline } }).start();
        node.print(WEB, lines.slice(0, count));
        node.run(pauseMs).start().print(WEB, lines.slice(count));
        assert.deepEqual(node.run().textsOf('web'), [BEGIN, ...HIDDEN, END, 'started']);
      }
});

test('a key that is joined into one record gets one mask', () => {
  const node = new SimulatedNode({ mask, settings: { multiline: true } }).start();
  node.print(WEB, ['tls: |', ...[BEGIN, ...BODY, END].map((line) => `  ${line}`)]);
  assert.deepEqual(node.run().textsOf('web'), [`tls: |\n  ${BEGIN}***${END}`]);
});
