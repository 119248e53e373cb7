// OTLP requests without Dlog-Sender are retried through a crash of the leader, and in a cluster with the last release.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogClient } from '../../../src/client/index.ts';
import { send } from '../../support/api.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { succeed, valuesAt } from '../../support/features.ts';
import { collectedRequest } from '../../support/ingest.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';
import { PODS_SETTINGS } from '../../support/namespaces.ts';
import { lastRelease } from '../../support/releases.ts';

const consul = sharedConsul();
const NAMESPACES = ['shop', 'bank'];
const SENDERS = 8;
const HEADERS = { 'content-type': 'application/json', 'dlog-topic': 'pods.{namespace}' };

function requestOf(line: string): string {
  const nanos = BigInt(Date.now()) * 1_000_000n;
  return collectedRequest(
    NAMESPACES.map((name) => ({ resource: { 'k8s.namespace.name': name }, nanos, line })),
  );
}

const deliver = ({ api }: LoggerProcess, body: string) =>
  eventually('the request is stored', async () => {
    const { status, text } = await send(`${api}/v1/logs`, { body, headers: HEADERS });
    assert.ok(status === 200 || status > 500, text);
    return status === 200;
  });

test('retried OTLP requests are stored once', async (t) => {
  const released = await lastRelease();
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  await succeed(await loggers.inSync(), 'PUT', '/topics/pods', { settings: PODS_SETTINGS });
  const sent = new Map<string, string>();
  function add(logger: LoggerProcess) {
    const line = `line ${sent.size}`;
    sent.set(line, requestOf(line));
    return deliver(logger, sent.get(line));
  }
  async function assertEachOnce(): Promise<void> {
    const leader = await loggers.inSync();
    for (const name of NAMESPACES) {
      const values = await valuesAt(leader, `/topics/pods.${name}/log?offset=0&limit=1000`, sent.size);
      assert.deepEqual(values.sort(), [...sent.keys()].sort());
    }
  }

  await t.test('through a SIGKILL of the leader', async () => {
    const leader = await loggers.inSync();
    const [follower] = loggers.others(leader);
    const sending = Array.from({ length: SENDERS }, async () => {
      while (sent.size < 200) await Promise.all([add(follower), sent.size === 100 && leader.kill()]);
    });
    await Promise.all(sending);
    // The crash may have lost no response, so every request is also retried.
    for (const body of sent.values()) await deliver(follower, body);
    leader.start();
    await assertEachOnce();
  });

  await t.test('also after a logger of the last release has followed and led', async () => {
    const [older, newer] = loggers.all;
    const last = [...sent.values()].at(-1);
    await older.terminate();
    older.start(released.logger);
    await using client = new LogClient({ target: newer.api });
    for (const leader of [newer, older, newer]) {
      await eventually(`${leader.id} leads`, async () => {
        await client.transfer({ to: leader.id }).catch(() => {});
        return (await loggers.inSync()) === leader;
      });
      await add(leader === newer ? older : newer);
    }
    await deliver(newer, last);
    await assertEachOnce();
  });
});
