// HAProxy with the manual's configuration finds the leader, also after a failover.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { guardChild } from '../../../src/tools/local-cluster/child.ts';
import { freePorts } from '../../../src/tools/local-cluster/ports.ts';
import { testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';

const skip = spawnSync('haproxy', ['-v']).status !== 0 && 'HAProxy is not installed';

/** The manual's configuration, with the addresses of a test. */
async function configurationFor(port: number, apis: readonly string[]): Promise<string> {
  const example = await readFile('docs/how-to/examples/haproxy.cfg', 'utf8');
  return example
    .replace('bind :8080', `bind 127.0.0.1:${port}`)
    .replaceAll(
      /(logger-(\d)) [\d.]+:8080/g,
      (_, id, ordinal) => `${id} ${new URL(apis[ordinal] ?? '').host}`,
    );
}

test('HAProxy sends appends to the leader, also after a failover', { skip }, async (t) => {
  const consul = await testConsul(t);
  const loggers = await Loggers.start(t, { consulUrls: consul.urls });
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-haproxy-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const [port] = await freePorts(1);
  const file = join(directory, 'haproxy.cfg');
  await writeFile(file, await configurationFor(port as number, loggers.apis));
  const haproxy = spawn('haproxy', ['-db', '-f', file], { stdio: 'ignore' });
  guardChild(haproxy);
  t.after(async () => {
    if (haproxy.exitCode === null && haproxy.kill('SIGKILL')) await once(haproxy, 'exit');
  });

  const append = (): Promise<{ epoch: number }> =>
    eventually('an append is stored', async () => {
      const answer = await fetch(`http://127.0.0.1:${port}/api/v1/log`, {
        method: 'POST',
        body: 'by HAProxy',
        redirect: 'manual',
      }).catch(() => null);
      return answer?.status === 200 ? ((await answer.json()) as { epoch: number }) : null;
    });
  const first = await append();
  await (await loggers.inSync()).kill();
  const second = await append();
  assert.ok(second.epoch > first.epoch);
});
