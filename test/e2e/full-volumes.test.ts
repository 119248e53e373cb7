// Small real volumes fill up, first the leader's and then all, with the chart's defaults. Deleting a topic is the way out.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { stat, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Arena } from '../faults/arena.ts';
import { folderOf, OwnDisk } from '../faults/nemesis/disks.ts';
import { eventually } from '../support/cluster.ts';
import { API_PORT, defaults, RECOVERY_MS } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';

const MiB = 1024 * 1024;
/** Of the leader's volume, which has about 80 MiB. */
const FILLER_BYTES = 40 * MiB;
const RECORD_BYTES = MiB / 4;
const PAUSE_MS = 150;
/** Longer than a leader needs to decide on a handover. */
const STEADY_MS = 6000;

describe('a cluster whose volumes fill up', { skip: !process.env.LAB && 'LAB is not set' }, () => {
  let arena: Arena;
  let apis: string[];
  const disks = new Map<string, OwnDisk>();
  const audited: string[] = [];
  const step = storySteps(() => arena.namespace.diagnose());

  /** The status with which the leader answers. */
  const ask = (method: string, path: string, body?: Buffer | object): Promise<number> =>
    eventually(`a leader answers ${method} ${path}`, RECOVERY_MS, async () => {
      const isJson = body !== undefined && !Buffer.isBuffer(body);
      for (const api of apis) {
        const answer = await fetch(`${api}${path}`, {
          method,
          redirect: 'manual',
          headers: { 'content-type': isJson ? 'application/json' : 'application/octet-stream' },
          body: isJson ? JSON.stringify(body) : body,
        });
        await answer.arrayBuffer();
        if (answer.status !== 307 && answer.status !== 503) return answer.status;
      }
    });

  /** Much for one topic, and a little for another. */
  async function append(): Promise<number> {
    const value = `audit ${audited.length}`;
    if ((await ask('POST', '/topics/audit/log', Buffer.from(value))) === 200) audited.push(value);
    return await ask('POST', '/topics/debug/log', randomBytes(RECORD_BYTES));
  }

  before(async () => {
    const { logger, producer, consul } = defaults;
    arena = await Arena.openPlain({ logger, producer, consul: { ...consul, replicas: 1 } });
    for (const { name } of await arena.loggers()) {
      const disk = new OwnDisk(arena, name, await folderOf(arena, name));
      await disk.mount();
      disks.set(name, disk);
    }
    await eventually('all loggers are back', RECOVERY_MS, async () => {
      const loggers = await arena.loggers();
      apis = loggers.map(({ address }) => `http://${address}:${API_PORT}/api/v1`);
      return loggers.every(({ ready, restarts }) => ready && restarts > 0) || undefined;
    });
    for (const topic of ['audit', 'debug']) assert.equal(await ask('PUT', `/topics/${topic}`), 201);
  });
  after(async () => {
    try {
      for (const disk of disks.values()) await disk.unmount();
    } finally {
      await arena?.[Symbol.asyncDispose]();
    }
  });

  step("appends go on when the leader's volume fills up", async () => {
    const { name } = await arena.leader();
    await writeFile(join(disks.get(name)!.folder, 'filler'), Buffer.alloc(FILLER_BYTES));
    do {
      assert.equal(await append(), 200);
      await sleep(PAUSE_MS);
    } while ((await arena.stack.status(name)).role === 'leader');
    assert.notEqual((await arena.leader()).name, name);
    assert.equal(await append(), 200);
  });

  step('nobody hands over when all are full, and groups can still commit', async () => {
    const { epoch } = await arena.leader();
    while ((await append()) === 200);
    await sleep(STEADY_MS);
    assert.equal(await append(), 507);
    assert.equal(await ask('PUT', '/groups/readers/offsets/audit', { offset: 1 }), 204);
    assert.equal((await arena.leader()).epoch, epoch);
  });

  step('deleting the topic frees every volume, and the other topics keep their records', async () => {
    assert.equal(await ask('DELETE', '/topics/debug'), 204);
    for (const [name, { folder }] of disks)
      await eventually(`${name} has room again`, RECOVERY_MS, async () => {
        const { blocks, bfree, bsize } = await statfs(folder);
        const { warnings } = await arena.stack.status(name);
        const isFull = warnings.some(({ code }) => code === 'disk-full');
        const fillerBytes = await stat(join(folder, 'filler')).then(
          ({ size }) => size,
          () => 0,
        );
        return ((blocks - bfree) * bsize - fillerBytes < 5 * MiB && !isFull) || undefined;
      });
    assert.equal(await ask('POST', '/log', randomBytes(RECORD_BYTES)), 200);
    for (const name of disks.keys())
      await eventually(`${name} serves the other topics`, RECOVERY_MS, async () => {
        const text = await arena.namespace.httpGet(
          name,
          API_PORT,
          '/api/v1/topics/audit/log?offset=0&limit=1000',
        );
        assert.deepEqual(
          text
            .trim()
            .split('\n')
            .map((line) => JSON.parse(line).value),
          audited,
        );
        assert.equal((await arena.stack.status(name)).offsets.first, 0);
        return true;
      });
  });
});
