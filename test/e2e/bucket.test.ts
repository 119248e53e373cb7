// A second install with the same values waits. The first loses its volumes three times under load, and comes back from its bucket. Its
// table goes on.
import assert from 'node:assert/strict';
import { after, before, describe } from 'node:test';
import { fileAt } from '../../src/pod-logs/export/files.ts';
import { MAIN, runCli } from '../support/cli.ts';
import { eventually, Namespace, run } from '../support/cluster.ts';
import { BUCKET_SECRET, S3_HOST } from '../support/kube-bucket.ts';
import {
  CHART,
  defaults,
  LOGGERS,
  NAME,
  RECOVERY_MS,
  RELEASE,
  type Row,
  Stack,
} from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { S3Server } from '../support/s3-server.ts';

/** Helm's client has a wording of its own if the time ends while a request waits for its rate limit. */
const TIMED_OUT = /deadline exceeded|would exceed context deadline|not ready/;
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
    bucket: { url, endpoint: s3.endpoint, secretName: 'bucket', backupMs: BACKUP_MS },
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

  const install = (namespace: Namespace, ...flags: string[]) =>
    namespace.helm(['install', RELEASE, CHART, '--values', '-', '--wait', '--timeout', '5m', ...flags], {
      input: JSON.stringify({ ...defaults, ...values() }),
    });

  const deleteVolumes = async () => {
    await stack.namespace.kubectl(['delete', 'pods', '--all']);
    await stack.namespace.kubectl(['delete', 'persistentvolumeclaims', '--all']);
  };

  /** The commands of the warning, once a pod's log, its Events and `dlog health` all have it. */
  const printedCommands = async (namespace: Namespace): Promise<string[]> => {
    const pod = `${NAME}-0`;
    const places = {
      "the pod's log": () => namespace.kubectl(['logs', pod]),
      'its Events': () => namespace.kubectl(['events', '--for', `pod/${pod}`]),
      'dlog health': async () => (await runCli(['health', '--kube', '--namespace', namespace.name])).errors,
    };
    const warning = RegExp(
      `The cluster waits for your choice.*${RegExp.escape(url)}/log-.*/backups/.*\\(taken .* ago.*autoRestore=true.*autoRestore=false.*`,
    );
    let text = '';
    for (const [place, read] of Object.entries(places)) {
      text = await eventually(
        `${place} names the choice`,
        RECOVERY_MS,
        async () => warning.exec(await read())?.[0],
      );
      console.log(`${place}: ${text}`);
    }
    return Array.from(text.matchAll(/`(.+?)`/g), ([, command]) => command.replace('CHART', CHART));
  };

  const runPrinted = (command: string) =>
    run('sh', ['-c', `dlog() { "${process.execPath}" "${MAIN}" "$@" --yes; }; ${command}`]);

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

  step(
    'a second install with the same values waits and leaves the first alone, until it is told to start empty',
    async () => {
      const { name, rows } = await writtenSince(0);
      await stack.namespace.kubectl(['exec', name, '--', 'dlog', 'backup']);
      const before = { loggers: await stack.loggers(), keys: await s3.keys(url) };
      await using second = await Namespace.create('dlog');
      await second.apply(BUCKET_SECRET);
      await assert.rejects(install(second, '--timeout', '90s'), TIMED_OUT);
      const [, startEmpty] = await printedCommands(second);
      assert.deepEqual({ loggers: await stack.loggers(), keys: await s3.keys(url) }, before);
      assert.deepEqual((await stack.status(name)).warnings, []);

      await runPrinted(startEmpty.replace('--set ', `--set bucket.url=${s3.newUrl()} --set `));
      await second.kubectl(['rollout', 'status', `statefulset/${NAME}`, '--timeout=180s']);
      const tail = ['exec', `${NAME}-0`, '--', 'dlog', 'tail', '--from', 'earliest', '--json'];
      const first = await eventually('it has a record', RECOVERY_MS, async () =>
        JSON.parse((await second.kubectl(tail)).split('\n')[0]),
      );
      assert.ok(first.offset === 0 && first.timestamp > rows.at(-1).timestamp, JSON.stringify(first));
      await second.helm(['uninstall', RELEASE]);
    },
  );

  step('after dlog backup everything is lost, and the printed command brings it back', async () => {
    const { name, rows } = await writtenSince(0);
    seen = rows;
    await stack.namespace.kubectl(['exec', name, '--', 'dlog', 'backup']);
    await assertExported('first');
    await stack.namespace.kubectl(['delete', 'statefulsets', '--all', '--cascade=orphan']);
    await stack.namespace.kubectl(['delete', 'pods', '--all', '--grace-period=1']);
    await stack.namespace.helm(['uninstall', RELEASE]);
    await deleteVolumes();
    await assert.rejects(install(stack.namespace, '--timeout', '45s'), TIMED_OUT);
    const [restore, , ...more] = await printedCommands(stack.namespace);
    assert.deepEqual(more, []);
    await runPrinted(restore);
    await assertBack();
  });

  step(
    'with autoRestore, a cluster that is uninstalled under load comes back from its last backup',
    async () => {
      seen = (await writtenSince(seen.length)).rows;
      await stack.namespace.helm(['uninstall', RELEASE]);
      await deleteVolumes();
      await install(stack.namespace, '--set', 'bucket.autoRestore=true');
      await assertBack();
    },
  );

  step('only the loggers lose their volumes, and the printed commands bring them back', async () => {
    seen = (await writtenSince(seen.length)).rows;
    await stack.namespace.helm(['uninstall', RELEASE, '--wait', '--cascade=foreground']);
    await stack.namespace.kubectl(['delete', 'persistentvolumeclaims', '--selector', LOGGERS]);
    await install(stack.namespace, '--wait=false');
    const [restore, , forget] = await printedCommands(stack.namespace);
    await runPrinted(restore);
    await runPrinted(forget);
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
