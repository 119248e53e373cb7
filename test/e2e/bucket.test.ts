// A release loses all its volumes twice under load, and comes back from its bucket with unchanged values. Its table goes on.
import assert from 'node:assert/strict';
import { after, before, describe } from 'node:test';
import { fileAt } from '../../src/export/files.ts';
import { eventually } from '../support/cluster.ts';
import { BUCKET_SECRET, S3_HOST } from '../support/kube-bucket.ts';
import { CHART, defaults, NAME, RECOVERY_MS, RELEASE, type Row, Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { S3Server } from '../support/s3-server.ts';

/** Too long for the test, so that only an order or a stop makes a backup. */
const BACKUP_MS = 3_600_000;
const RECORDS = 500;

describe('a cluster with a bucket', { skip: S3_HOST === '' && 'S3_HOST is not set' }, () => {
  let s3: S3Server;
  let stack: Stack;
  let url: string;
  let seen: Row[];
  const step = storySteps(() => stack.namespace.diagnose());
  const values = () => ({
    bucket: { url, endpoint: s3.endpoint, secretName: 'bucket', backupMs: BACKUP_MS, autoRestore: true },
    export: { url: `${url}/table`, schedule: '0 0 29 2 *', resources: { requests: { cpu: '10m' } } },
    logger: { ...defaults.logger, extraEnv: [{ name: 'AWS_EC2_METADATA_DISABLED', value: 'true' }] },
    producer: { ...defaults.producer, rate: 200 },
    consul: { ...defaults.consul, replicas: 1 },
  });

  before(async () => {
    s3 = await S3Server.startCold(S3_HOST);
    url = s3.newUrl();
    stack = await Stack.install(values(), { prepare: (namespace) => namespace.apply(BUCKET_SECRET) });
  });
  after(async () => {
    await stack?.[Symbol.asyncDispose]();
    await s3?.close();
  });

  const reinstall = async () => {
    await stack.namespace.kubectl(['delete', 'pods', '--all']);
    await stack.namespace.kubectl(['delete', 'persistentvolumeclaims', '--all']);
    const input = JSON.stringify({ ...defaults, ...values() });
    await stack.namespace.helm(['install', RELEASE, CHART, '--values', '-', '--wait', '--timeout', '5m'], {
      input,
    });
  };

  const writtenSince = async (count: number) => {
    const { name } = await stack.agreedLeader();
    await eventually('records are written', RECOVERY_MS, async () =>
      (await stack.status(name)).offsets.commit > count + RECORDS ? true : undefined,
    );
    return { name, rows: await stack.log(name) };
  };

  const assertBack = async () => {
    const { epoch } = await stack.agreedLeader();
    for (const { name } of await stack.loggers()) {
      const rows = await eventually(`${name} has new records`, RECOVERY_MS, async () => {
        const all = await stack.log(name);
        return (all.at(-1)?.epoch ?? 0) >= epoch ? all : undefined;
      });
      assert.deepEqual(rows.slice(0, seen.length), seen);
      const { warnings = [] } = await stack.status(name);
      assert.deepEqual(
        warnings.filter(({ runbook }) => /bucket|restore/.test(runbook)),
        [],
      );
      console.log(`${name} has all ${seen.length} records, and continues in epoch ${epoch}`);
    }
  };

  /** The names of the files say which offsets they hold. */
  const assertExported = async (job: string) => {
    await stack.namespace.kubectl(['create', 'job', job, `--from=cronjob/${NAME}-export`]);
    await stack.namespace.kubectl(['wait', `job/${job}`, '--for=condition=Complete', '--timeout=120s']);
    console.log(await stack.namespace.kubectl(['logs', '--selector', `job-name=${job}`]));
    const files = (await s3.keys(`${url}/table`))
      .filter((key) => !/\/table\/_(merged|takeovers)\//.test(key))
      .map((key) => fileAt(key.slice(key.indexOf('topic='))));
    let end = 0;
    for (const { from, to } of files.sort((one, other) => one.from - other.from)) {
      assert.equal(from, end);
      end = to;
    }
    assert.ok(end >= seen.length, `the table ends at ${end}`);
  };

  step('after dlog backup everything is lost, and the same values bring it back', async () => {
    const { name, rows } = await writtenSince(0);
    seen = rows;
    await stack.namespace.kubectl(['exec', name, '--', 'dlog', 'backup']);
    await assertExported('first');
    await stack.namespace.kubectl(['delete', 'statefulsets', '--all', '--cascade=orphan']);
    await stack.namespace.kubectl(['delete', 'pods', '--all', '--grace-period=1']);
    await stack.namespace.helm(['uninstall', RELEASE]);
    await reinstall();
    await assertBack();
  });

  step('the restored cluster is uninstalled under load, and comes back from its last backup', async () => {
    seen = (await writtenSince(seen.length)).rows;
    await stack.namespace.helm(['uninstall', RELEASE]);
    await reinstall();
    await assertBack();
  });

  step('after the manual’s takeover, the CronJob continues its table with the restored log', async () => {
    const { name } = await stack.agreedLeader();
    const words = ['bucket', 'export', url, '--cluster', NAME, '--format', 'parquet', '--to', `${url}/table`];
    console.log(
      await stack.namespace.kubectl(['exec', name, '--', 'dlog', ...words, '--take-over', '--yes']),
    );
    await assertExported('second');
  });
});
