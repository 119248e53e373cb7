// collector.mask, in the real Collector.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sharedConsul } from '../support/consul.ts';
import { setUp, written } from './collector-node.ts';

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
  'map[Authorization:«[Basic hunter2]» Host:[a]]',
  'sent Bearer «hunter2hunter2hunter2» twice',
  'got «eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.hunter2» back',
  'postgres://ann:«p@hunter2»@db:5432/shop',
  'GET /pay?access_token=«hunter2» HTTP/1.1',
  'IBAN=«DE02hunter2» card «4111111111111111» «pin hunter2»',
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
  // biome-ignore lint/suspicious/noTemplateCurlyInString: the Collector must not expand it.
  'at «${env:HOME}»',
];
const CASES = [
  ...LINES.map((line) => [line.replaceAll(/[«»]/g, ''), line.replaceAll(/«.*?»/g, '***')]),
  ['{"password":1234,"card":4111111111111111,"n":1}', '{"password":"***","card":"***","n":1}'],
  ['{"cvc code":"123","n":2}', raw`{"message":"{\"***\",\"n\":2}"}`],
  ['{"ssn":"123","n":1}', raw`{"message":"{***,\"n\":1}"}`],
];

const PIECES = ['', '"', '\\', "'", ' ', '\n', '}', 'é', 'password=', '"token":', 'pin ', 'a://b:'];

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
      CASES.map(([, masked]) => masked),
    );
  });
  await t.test('and JSON keeps its members, whatever its strings contain', async () => {
    for (const line of await linesOf('awkward')) {
      const object = JSON.parse(line);
      assert.deepEqual([Object.keys(object), object.secret], [['text', 'secret', 'n'], '***'], line);
    }
  });
});
