// dlog on topics with several partitions.
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { parseArguments } from '../../../../src/cli/arguments.ts';
import { RetryLog } from '../../../../src/cli/retry-log.ts';
import { run } from '../../../../src/cli/run.ts';
import { startApi } from '../../../support/api.ts';

/** The topics `users` and `copy` have three partitions. */
async function cluster(t: TestContext) {
  const api = await startApi(t, { limits: { bodyBytes: 1 << 20, recordBytes: 1 << 20 } });
  for (const name of ['users', 'copy']) await api.service.topics.create(name, { partitions: 3 });
  async function dlog(line: string, input = ''): Promise<string> {
    let output = '';
    const terminal = {
      out(text: string | Uint8Array) {
        output += Buffer.from(text).toString();
        return true;
      },
      drained: async () => {},
      note() {},
      progress: null,
      confirm: null,
      input: Readable.from([Buffer.from(input)]),
      signal: new AbortController().signal,
    };
    await run(parseArguments([...line.split(' '), '--url', api.url], {}), terminal, new RetryLog());
    return output;
  }
  return {
    dlog,
    copy: (rows: object[], more = '') =>
      dlog(`produce --topic copy --json-input${more}`, rows.map((row) => JSON.stringify(row)).join('\n')),
    stored: async (topic: string, format = '%p:%o:%v') =>
      (await dlog(`tail --topic ${topic} --from earliest --format ${format}`))
        .split('\n')
        .filter(Boolean)
        .sort(),
  };
}

test('a key or a trim needs a partition, and a line without a key does not', async (t) => {
  const { dlog, copy, stored } = await cluster(t);
  const required = { code: 'partition-required', outcome: 'refused' };
  await assert.rejects(dlog('produce --topic users --key ada a'), required);
  await assert.rejects(copy([{ key: 'ada', value: null }]), required);
  await dlog('produce --topic users a');
  await dlog('produce --topic users --non-blocking', 'b\n');
  await dlog('produce --topic users --key ada --partition 0 c');
  await assert.rejects(dlog('topics trim users --below 1 --yes'), required);
  assert.deepEqual(await stored('users'), ['0:0:a', '0:1:b', '0:2:c']);
  await dlog('topics trim users --below 2 --partition 0 --yes');
  assert.deepEqual(await stored('users'), ['0:2:c']);
});

test("a copy keeps each record's partition and order", async (t) => {
  const { dlog, stored } = await cluster(t);
  for (const [at, partition] of [2, 0, 1, 2, 0].entries())
    await dlog(`produce --topic users --partition ${partition} --key k${at} v${at}`);
  const rows = await dlog('tail --topic users --from earliest --json');
  const acknowledged = await dlog('produce --topic copy --json-input --json', rows);
  assert.deepEqual(await stored('copy'), ['0:0:v1', '0:1:v4', '1:0:v2', '2:0:v0', '2:1:v3']);
  assert.deepEqual(acknowledged.match(/(?<="partition":)\d/g).sort(), ['0', '0', '1', '2', '2']);
});

test('a row for a missing partition fails the copy, unless --partition overrides it', async (t) => {
  const { copy, stored } = await cluster(t);
  const rows = [1, 3, 2].map((partition) => ({ partition, key: 'k', value: `of${partition}` }));
  await assert.rejects(copy(rows), { code: 'unknown-partition' });
  await assert.rejects(copy([{ partition: '1', value: 'a' }]), { code: 'invalid-record' });
  await copy(rows, ' --partition 0');
  assert.deepEqual(await stored('copy'), ['0:0:of1', '0:1:of3', '0:2:of2', '1:0:of1']);
});

test('rows with and without a partition keep their order in partition 0', async (t) => {
  const { copy, stored } = await cluster(t);
  await copy([{ value: 'a' }, { partition: 0, value: 'b' }, { value: 'c' }, { partition: 0, value: 'd' }]);
  assert.deepEqual(await stored('copy'), ['0:0:a', '0:1:b', '0:2:c', '0:3:d']);
});

test('a copy that replaces its producers on the way stores each record once', async (t) => {
  const { copy, stored } = await cluster(t);
  const value = '.'.repeat(200_000);
  const rows = Array.from({ length: 100 }, (_, at) => ({ partition: at % 3, key: `k${at}`, value }));
  await copy(rows);
  const expected = rows.map(({ partition, key }, at) => `${partition}:${Math.floor(at / 3)}:${key}`);
  assert.deepEqual(await stored('copy', '%p:%o:%k'), expected.sort());
});

test('dlog bench finds its records in a topic with several partitions', async (t) => {
  const { dlog } = await cluster(t);
  const { check } = JSON.parse(await dlog('bench --topic users --seconds 1 --rate 5 --yes --json'));
  assert.ok(check.records > 0 && check.lost === 0);
});
