// Runs the image's dev stage without a container, with its files in a temporary directory instead of /app.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, cp, mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { createSourceServer, prepareVolume } from '../../../scripts/dev/sources.ts';
import { testConsul } from '../../support/consul.ts';
import { stage } from '../../support/dockerfile.ts';
import { eventually } from '../../support/eventually.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';

const instruction = (pattern: RegExp): string => {
  const [, found] = pattern.exec(stage('dev')) ?? [];
  assert.ok(found, `the dev stage has ${pattern}`);
  return found;
};

test('the command of the dev stage runs a logger with the gateway’s sources, through a typo and its mending', async (t) => {
  const [node, supervisor] = JSON.parse(instruction(/^ENTRYPOINT (.*)$/m)) as string[];
  const [main = '', ...rest] = JSON.parse(instruction(/^CMD (.*)$/m)) as string[];
  assert.deepEqual([node, rest], ['node', []]);
  const { urls } = await testConsul(t);
  const app = await mkdtemp(join(tmpdir(), 'distributed-logger-dev-'));
  for (const path of ['package.json', 'src', 'scripts/dev'])
    await cp(path, join(app, path), { recursive: true });
  await symlink(resolve('node_modules'), join(app, 'node_modules'));
  await promisify(execFile)('sh', ['-c', instruction(/^RUN (for folder in [\s\S]*?done)$/m)], { cwd: app });
  const edits = prepareVolume(join(app, 'edits'), 'src', 'session');
  await appendFile(join(edits, 'common/lib/program.ts'), `console.log('an edit before the start');\n`);
  const gateway = createSourceServer(edits).listen(0, '127.0.0.1');
  await once(gateway, 'listening');
  const loggers = await Loggers.make(t, {
    consulUrls: urls,
    count: 1,
    nodeArguments: [join(app, supervisor)],
    main: join(app, main),
    environment: { DEV_SOURCES_URL: `http://127.0.0.1:${gateway.address().port}` },
  });
  // Hooks run in order, so the logger has already stopped.
  t.after(() => {
    gateway.close();
    return rm(app, { recursive: true, force: true });
  });

  const [logger] = loggers.all as [LoggerProcess];
  const leads = async (beyondEpoch: number): Promise<number | null> => {
    const status = await logger.status();
    return status?.role === 'leader' && status.epoch > beyondEpoch ? status.epoch : null;
  };
  const ask = (path: string) => fetch(logger.api + path).catch(() => null);
  logger.start();
  try {
    const first = await eventually('its port is open', () => ask('/readyz'));
    assert.deepEqual([first.status, await first.text()], [503, ''], 'the supervisor answers first');
    const epoch = await eventually('it leads', () => leads(0));
    assert.ok(logger.lines.includes('an edit before the start'));
    await appendFile(join(edits, 'common/config.ts'), 'const typo = ;\n');
    await eventually('it shows the error', async () => /SyntaxError/.test(await (await ask('/'))?.text()));
    assert.deepEqual([(await ask('/livez')).status, (await ask('/readyz')).status], [200, 503]);
    await cp('src/common/config.ts', join(edits, 'common/config.ts'));
    await eventually('it leads again', () => leads(epoch));
  } finally {
    // If the supervisor were killed, the logger would keep running.
    await logger.terminate();
  }
  assert.equal(await ask('/livez'), null);
});
