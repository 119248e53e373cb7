// collector.mask, in a real collector.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { UNSEARCHED } from '../../src/pod-logs/shipping/mask.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { SEED } from '../support/random.ts';
import { setUp, written } from './collector-node.ts';
import { secretLine, shows } from './random-secrets.ts';

const { raw } = String;
const consul = sharedConsul();
const mask = {
  presets: ['passwords', 'tokens'],
  fields: ['iban'],
  expressions: [raw`\b4\d{15}\b`, raw`pin \S+`, 'cvc .*', raw`"ssn":"\d+"`, raw`\$[{]env:HOME}$`],
};

/** Lines with their secrets in «». */
const TEXTS = [
  'DB_PASSWORD=«hunter2» user=ann',
  raw`level=info password="«two \"hunter2\" words»" next=1`,
  'msg="login with password=«hunter2»" next=1',
  'password=«a"hunter2» next=1',
  "{'client_secret': '«hunter2 x»', 'passwd': «1234», 'user': 'ann'}",
  '{"apiKey"=>"«hunter2»"}',
  'body {"password":"«hunter2»","user":"ann"}',
  'Proxy-Authorization: «ApiKey hunter2»',
  'run --db-password «hunter2» --fast',
  "{'password': b'«hunter2»'}",
  'X-Api-Key: «hunter2»',
  'Authorization: «Basic hunter2==»',
  'map[Authorization:[«Basic hunter2»] Host:[a]]',
  'sent Bearer «hunter2hunter2hunter2» twice',
  'got «eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.hunter2» back',
  'postgres://ann:«p@hunter2»@db:5432/shop',
  'GET /pay?access_token=«hunter2» HTTP/1.1',
  'IBAN=«DE02hunter2» card «4111111111111111» «pin hunter2»',
  'iban=«true» iban: «not» known iban=«7»&page=2',
  'then «cvc hunter2 and more»',
  'the password is too short, tokens=5, http://db:5432/a@b, password=',
];
const LINES = [
  ...TEXTS,
  ...TEXTS.map((msg) => `{"z":12345678901234567890,"msg":${JSON.stringify(msg)},"a":"b c"}`),
  raw`{"user":{"Password": "«a\"hunter2\\»"},"token":null,"secret":{"name":"db"}}`,
  '{"headers":{"Authorization":["«Basic hunter2»"]}}',
  '\x1b[36mpassword\x1b[0m=«hunter2» next',
  '\x1b[3mpassword\x1b[0m\x1b[2m=\x1b[0m«hunter2» next',
  '\x1b[35mpassword\x1b[39m: "«hunter2»"',
  // biome-ignore lint/suspicious/noTemplateCurlyInString: nothing must expand it.
  'at «${env:HOME}»',
];
const plain = (line) => line.replaceAll(/[«»¦]/g, '');
const masked = (line) => plain(line.replaceAll(/«.*?»/g, '***'));
const CASES = [
  ...LINES.map((line) => [plain(line), masked(line)]),
  ['{"password":1234,"card":4111111111111111,"n":1}', '{"password":"***","card":"***","n":1}'],
  ['{"cvc code":"123","n":2}', raw`{"message":"{\"***\",\"n\":2}"}`],
  ['{"ssn":"123","n":1}', raw`{"message":"{***,\"n\":1}"}`],
];

const PIECES = ['', '"', '\\', "'", ' ', '\n', '}', 'é', 'password=', '"token":', 'pin ', 'a://b:'];

/** Counts equal lines too, which different secrets become. */
const allStored = (node, count: number) =>
  eventually(
    'all lines are stored',
    async () => {
      const rows = await node.search('pods');
      return rows.length >= count && rows.map(({ value }) => JSON.parse(value).message);
    },
    240_000,
  );

test('secrets are masked', async (t) => {
  const node = await setUp(t, consul().urls, { mask });
  const awkward = PIECES.flatMap((one) =>
    PIECES.flatMap((two) => PIECES.map((three) => one + two + three)),
  ).map((text, n) => JSON.stringify({ text, secret: `${text}hunter2`, n }));
  await node.write(
    'shop_cases',
    CASES.flatMap(([line]) => written(line)),
  );
  await node.write(
    'shop_awkward',
    awkward.flatMap((line) => written(line)),
  );
  node.start();
  await node.stored('pods', CASES.length + awkward.length);
  const linesOf = async (pod: string) =>
    (await node.search('pods', `pod:=${pod}`)).map(({ value }) => JSON.parse(value).message);

  await t.test('and the rest of a line stays as it is', async () => {
    assert.deepEqual(
      await linesOf('cases'),
      CASES.map(([, expected]) => expected),
    );
  });
  await t.test('and JSON keeps its members, whatever its strings contain', async () => {
    for (const line of await linesOf('awkward')) {
      const object = JSON.parse(line);
      assert.deepEqual([Object.keys(object), object.secret], [['text', 'secret', 'n'], '***'], line);
    }
  });
});

test('a record that is too costly to search keeps its level, and is reported as a loss', async (t) => {
  const node = await setUp(t, consul().urls, { mask: { expressions: ['(?:a?){500}b'] } });
  await node.write('shop_costly', written(`ERROR hunter2 ${'a'.repeat(200_000)}`));
  node.start();
  await node.stored('pods', 1);
  const rows = await node.search('pods', 'level:error');
  assert.deepEqual(
    rows.map(({ value }) => JSON.parse(JSON.parse(value).message)),
    [{ level: 'error', msg: UNSEARCHED }],
  );
  await node.logs('"pod":"costly","container":"app","bytes":200014,"msg":"log lines were lost');
});

test('a random value is masked, also if it begins like a harmless one', async (t) => {
  const node = await setUp(t, consul().urls, { mask: { presets: mask.presets } });
  const cases = await fc.sample(secretLine, { seed: SEED, numRuns: 3000 });
  await node.write(
    'shop_random',
    cases.flatMap(({ line }) => written(line)),
  );
  node.start();
  const stored = await allStored(node, cases.length);
  const all = stored.join('\n');
  assert.deepEqual(
    cases.filter(({ secret }) => shows(all, secret)),
    [],
    `SEED=${SEED}`,
  );
});

const textOf = (path) => readFileSync(new URL(path, import.meta.url), 'utf8');
const corpusOf = (name) =>
  textOf(`../fixtures/masks/${name}.txt`)
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('# '));

test('the presets tell secrets from harmless values', async (t) => {
  const node = await setUp(t, consul().urls, { mask: { presets: mask.presets } });
  const tuning = corpusOf('tuning').flatMap((msg) => [msg, JSON.stringify({ msg, a: 'b c' })]);
  const heldOut = corpusOf('held-out');
  const all = [...tuning, ...heldOut];
  await node.write(
    'shop_corpus',
    all.flatMap((line) => written(plain(line))),
  );
  node.start();
  const stored = await allStored(node, all.length);

  await t.test('in each line that they were written against', () =>
    assert.deepEqual(stored.slice(0, tuning.length), tuning.map(masked)),
  );
  await t.test('in as many other lines as the manual says', () => {
    const results = heldOut.map((line, at) => ({ line, result: stored[tuning.length + at] }));
    const { true: secret, false: harmless } = Object.groupBy(results, ({ line }) => line.includes('«'));
    // A secret counts as masked only if none of its pieces of four characters is left.
    const isClean = ({ line, result }) =>
      line
        .match(/«.*?»/g)
        .flatMap((one) => plain(one).match(/.{4}/g))
        .every((part) => !result.includes(part) || masked(line).includes(part));
    const changed = harmless.filter(({ line, result }) => result !== plain(line));
    const claim = `masked ${secret.filter(isClean).length} of ${secret.length} lines with a secret, and changed ${changed.length} of ${harmless.length} harmless lines`;
    assert.ok(textOf('../../docs/reference/shippers.md').replace(/\s+/g, ' ').includes(claim), claim);
  });
});
