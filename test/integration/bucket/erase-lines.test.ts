// dlog erase --matching with a secret from a file, real loggers, a real S3 server and a table.
import assert from 'node:assert/strict';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { after, before, test } from 'node:test';
import { runCli, startCli } from '../../support/cli.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { succeed } from '../../support/features.ts';
import { aggregate } from '../../support/full-volume.ts';
import {
  assertSuccess,
  type MarkedCluster,
  markedCluster,
  objectsAt,
  rowsIn,
  type StoredLine,
} from '../../support/marked-cluster.ts';
import { assertMarkers, markersIn } from '../../support/marked-lines.ts';
import { S3Server } from '../../support/s3-server.ts';
import { rowsOf } from '../../support/table-rows.ts';

const consul = sharedConsul();
let s3: S3Server;
before(async () => {
  s3 = await S3Server.start();
});
after(() => s3?.close());

async function exportTable({ client, url }: MarkedCluster, table: string): Promise<void> {
  await client.backup();
  const args = ['bucket', 'export', url, '--format=parquet', `--to=${table}`, '--topic=pods.shop'];
  const { code, errors } = await runCli(args, { environment: s3.environment });
  assert.equal(code, 0, errors);
}

async function rowsAt(table: string) {
  const files = (await objectsAt(s3, table)).filter(([key]) => key.endsWith('.parquet'));
  const byPath = new Map(files.map(([key, bytes]) => [key.slice(key.indexOf('topic=')), bytes]));
  return (await rowsOf(byPath)).get('pods.shop');
}

test('a secret leaves the loggers, the bucket and the table, and is never sent or shown', async (t) => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/dlog-erase-lines-`);
  const topicsFile = `${folder.path}/topics.json`;
  writeFileSync(topicsFile, JSON.stringify([{ name: '__audit', settings: { 'managed.by': 'logger' } }]));
  const environment = { DLOG_AUDIT: 'true', DLOG_TOPICS_FILE: topicsFile };
  const cluster = await markedCluster(t, { consulUrls: consul().urls, s3, environment });
  const { client, loggers, lines } = cluster;
  const table = s3.newUrl();

  const expired = await cluster.append(200, ['pods.shop']);
  await exportTable(cluster, table);
  await client.alterTopic('pods.shop', { settings: { 'retention.ms': '1' } });
  await eventually('they have expired', async () => (await client.topic('pods.shop')).first === 200);
  await client.alterTopic('pods.shop', { settings: { 'retention.ms': null } });
  for (const line of expired) line.isExpired = true;
  const living = (await cluster.append(1500)).filter(({ topic }) => topic === 'pods.shop');
  await cluster.settle();
  await exportTable(cluster, table);
  await cluster.check();
  const rowsBefore = await rowsAt(table);
  assert.equal(rowsBefore.length, 1700);

  const printed: string[] = [];
  const commandFor = (line: StoredLine): string[] => {
    line.isErased = true;
    writeFileSync(`${folder.path}/secret.txt`, `${line.marker}\n`);
    const chosen = ['--matching', 'namespace:=shop', '--containing-file', `${folder.path}/secret.txt`];
    return ['erase', ...chosen, '--table', table, '--yes'];
  };
  const erase = async (command: string[]): Promise<void> => {
    const result = await cluster.dlog(...command);
    printed.push(result.output, result.errors);
    assertSuccess(result);
  };
  const checkTable = async (): Promise<void> => {
    const kept = lines.filter(({ topic, isErased }) => topic === 'pods.shop' && !isErased);
    const markers = kept.map(({ marker }) => marker);
    assertMarkers(await markersIn(await objectsAt(s3, table)), cluster.erasedMarkers(), markers);
    const offsets = new Set(kept.map(({ record }) => record.offset));
    const keptOf = (rows) => rows.filter(({ offset }) => offsets.has(offset));
    assert.deepEqual(keptOf(await rowsAt(table)), keptOf(rowsBefore));
  };

  await t.test(
    'after Ctrl-C, a repetition finishes the work, although the loggers have no match left',
    async () => {
      const command = commandFor(living.slice(700).find(({ line, marker }) => line.includes(marker)));
      const running = startCli([...command, ...cluster.urls], s3.environment);
      await eventually('the erasure runs', async () => {
        assert.equal(running.code(), null, running.errors());
        return (await client.erasure()).pending.length > 0;
      });
      assert.notEqual(await running.interrupt(), 0);
      assert.doesNotMatch(running.lines.join('\n'), /^erased/m);
      printed.push(...running.lines, running.errors());
      await eventually('the loggers go on alone', async () => (await client.erasure()).pending.length === 0);
      await cluster.check();
      await erase(command);
      await checkTable();
    },
  );

  await t.test('a secret in an attribute is found too, and a second run deletes no backup', async () => {
    const command = commandFor(living.find(({ line }) => line.startsWith('request in')));
    await erase(command);
    await cluster.check();
    await checkTable();
    await client.backup();
    const backups = (await s3.keys(cluster.url)).filter((key) => key.includes('/backups/'));
    await erase(command);
    const keys = await s3.keys(cluster.url);
    assert.deepEqual(
      backups.filter((key) => !keys.includes(key)),
      [],
    );
  });

  await t.test('a line that only the table has is erased, and no export brings a line back', async () => {
    await erase(commandFor(expired.find(({ line, marker }) => line.includes(marker))));
    await checkTable();
    await cluster.check();
    await exportTable(cluster, table);
    await checkTable();
  });

  await t.test('the audit records the erasures, and no entry or output has a secret', async () => {
    const leader = await cluster.leader();
    const audit = await succeed(leader, 'GET', '/search?topic=__audit&limit=1000');
    const entries = rowsIn(audit).flatMap(({ value }) => (value ? JSON.parse(value) : []));
    assert.ok(
      entries.some((entry) => entry.action === 'eraseLines' && /lines=1\b/.test(JSON.stringify(entry))),
      JSON.stringify(entries.filter(({ action }) => /erase/.test(action))),
    );
    const texts = [audit, ...printed, ...loggers.all.flatMap((logger) => logger.lines)];
    for (const marker of cluster.erasedMarkers())
      assert.deepEqual(
        texts.filter((text) => text.includes(marker)),
        [],
      );
  });
});

test('expired lines leave the backups with the printed command, or with an erasure of lines', async (t) => {
  const cluster = await markedCluster(t, { consulUrls: consul().urls, s3, count: 1 });
  const { client, directory, url } = cluster;
  async function expire(topic: string): Promise<StoredLine> {
    const [start] = await cluster.append(1000, [topic]);
    await client.backup();
    await client.alterTopic(topic, { settings: { 'retention.bytes': '20000' } });
    await eventually(
      'some have expired',
      async () => (await client.topic(topic)).first > start.record.offset,
    );
    await client.alterTopic(topic, { settings: { 'retention.bytes': null } });
    const { first } = await client.topic(topic);
    for (const line of cluster.lines) if (line.topic === topic) line.isExpired = line.record.offset < first;
    const leak = cluster.lines.findLast(
      (one) => one.topic === topic && one.isExpired && one.line.includes(one.marker),
    );
    assert.ok((await markersIn(await objectsAt(s3, url))).has(leak.marker));
    leak.isErased = true;
    return leak;
  }
  const erase = ({ marker }: StoredLine) => {
    writeFileSync(`${directory}/secret.txt`, marker);
    return cluster.dlog('erase', '--matching', '*', '--containing-file', `${directory}/secret.txt`, '--yes');
  };

  const missed = await erase(await expire('pods.shop'));
  assert.deepEqual([missed.code, missed.output], [64, '']);
  const [, command] = /may remain in backups.*\n +dlog (.*)/.exec(missed.errors);
  assert.equal((await cluster.dlog(...command.split(' '), '--yes')).code, 0);
  await cluster.append(100, ['pods.shop', 'pods.data']);
  await cluster.check();

  await expire('pods.data');
  const living = (await cluster.append(100, ['pods.data'])).find(({ line, marker }) => line.includes(marker));
  living.isErased = true;
  assertSuccess(await erase(living));
  await cluster.check();
});

test('statistics read no more after an erasure of lines than before it', async (t) => {
  const cluster = await markedCluster(t, { consulUrls: consul().urls, count: 1 });
  const [{ api }] = cluster.loggers.all;
  await cluster.append(3000);
  await cluster.settle();
  const askFromIndex = async (route: string, query = {}) => {
    const { matches, values } = await eventually(`${route} reads nothing`, async () => {
      const answer = await aggregate(api, route, query);
      return answer.complete && answer.readBytes === 0 && answer;
    });
    return { matches, values };
  };
  const ask = async () => [
    (await askFromIndex('counts')).matches,
    await askFromIndex('values', { field: 'pod' }),
    await askFromIndex('values', { field: 'namespace' }),
  ];
  const answers = await ask();
  assert.equal(answers[0], 6000);
  assertSuccess(await cluster.dlog(...cluster.doom('wave0')));
  await cluster.check();
  assert.deepEqual(await ask(), answers);
});
