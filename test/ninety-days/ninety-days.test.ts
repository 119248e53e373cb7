// Ninety days of the README's installation. story.ts says what happens, world.ts carries it out, and model.ts knows what must hold.
// After each day, the files in checks/ compare the loggers with the model.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { sharedConsul } from '../support/consul.ts';
import { Random, SEED } from '../support/random.ts';
import { S3Server } from '../support/s3-server.ts';
import { archiveCheck } from './checks/archive.ts';
import { auditCheck } from './checks/audit.ts';
import { cursorsCheck } from './checks/cursors.ts';
import { groupCheck } from './checks/group.ts';
import { retentionCheck } from './checks/retention.ts';
import { rightsCheck } from './checks/rights.ts';
import { tableCheck } from './checks/table.ts';
import { teamsCheck } from './checks/teams.ts';
import { topicsCheck } from './checks/topics.ts';
import { Clock } from './clock.ts';
import { type Bucket, Installation } from './installation.ts';
import { serveKubernetes } from './kubernetes.ts';
import { Model } from './model.ts';
import { LONG, SHORT, storyOf } from './story.ts';
import { live, type World } from './world.ts';

/** In this order. */
const CHECKS = {
  retentionCheck,
  topicsCheck,
  cursorsCheck,
  teamsCheck,
  rightsCheck,
  auditCheck,
  groupCheck,
  tableCheck,
  archiveCheck,
};
const IS_SHORT = process.env.NINETY_DAYS === 'short';

const consul = sharedConsul();

async function worldOf(t: TestContext, bucket: Bucket | null, stack: AsyncDisposableStack): Promise<World> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-ninety-days-'));
  stack.defer(() => rm(directory, { recursive: true, force: true }));
  const clock = new Clock(join(directory, 'clock'));
  const model = new Model(bucket !== null, () => clock.now());
  const kubeconfig = join(directory, 'kubeconfig');
  stack.use(await serveKubernetes(model, kubeconfig));
  const installation = await Installation.start(t, {
    directory,
    clock,
    consulUrls: consul().urls,
    kubeconfig,
    bucket,
  });
  stack.defer(() => Promise.all(installation.loggers.map((logger) => logger.kill())));
  return { clock, model, installation, random: new Random(SEED + 1) };
}

async function run(t: TestContext, bucket: Bucket | null): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const world = await worldOf(t, bucket, stack);
  const checks = Object.entries(CHECKS).map(([name, make]) => [name, make(world)]);
  const form = IS_SHORT ? SHORT : LONG;
  const replay = `SEED=${SEED} npm run test:ninety-days --${IS_SHORT ? ' --short' : ''} --test-name-pattern='${t.name}'`;
  let isUpgraded = false;
  for (const day of storyOf(form, new Random(SEED))) {
    const step = (name: string, work: () => Promise<void>): Promise<void> =>
      work().catch((cause) => {
        throw new Error(`Day ${day.number}, ${name}: ${cause.message}\nReplay it with: ${replay}`, { cause });
      });
    await step('its events', () => live(world, day, day.number === 0 ? 0 : form.stepDays));
    isUpgraded ||= day.upgrades;
    // The last release only leaves its data, in the log and in the table.
    if (isUpgraded) for (const [name, check] of checks) await step(name, () => check(day));
    else if (bucket !== null) await step('the export', () => world.installation.export());
    console.log(`${t.name}: day ${day.number} has passed, with ${world.model.lines.size} lines so far`);
  }
}

describe('ninety days', { concurrency: true }, () => {
  test('without a bucket', (t) => run(t, null));

  test('with a bucket', async (t) => {
    const server = await S3Server.start();
    t.after(() => server.close());
    await run(t, { server, log: server.newUrl(), table: server.newUrl() });
  });
});
