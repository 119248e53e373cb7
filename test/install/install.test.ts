// The package as users install it: from the file of `npm pack` and from git, into a project and globally, and as a clone.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { findConsul } from '../../src/tools/local-cluster/tools/consul.ts';
import { run } from '../../src/tools/local-cluster/tools/tool.ts';
import {
  assertEveryNumberOnce,
  recordsUpTo,
  StackProcess,
  untilGone,
} from '../integration/stack/stack-process.ts';
import { sharedConsul } from '../support/consul.ts';
import { copyRepository, Machine, nodeDirectory, ROOT } from './machine.ts';

/** From git, npm installs the dependencies of the repository's manifest, although the bundles contain them. */
const MAX_INSTALLED_MIB = { tarball: 19, git: 200 };
const PACK_TIMEOUT_MS = 300_000;
const OLD_NODE = '20.20.2';
const ASSETS = [
  '/',
  '/page/bundle.js',
  '/page/bundle.css',
  '/page/icon.svg',
  '/docs/static/swagger-ui-bundle.js',
];
const APPLICATION = `import { type Acknowledgement, Producer } from 'distributed-logger';
const producer = new Producer({ target: process.argv[2] ?? '' });
const { offset }: Acknowledgement = await producer.send('imported');
console.log((await producer.client.read({ offset })).records[0]?.value);
await producer.close();
`;

// CommonJS, as many applications are. pino is the repository's, since the package does not bring one.
const LOGGING = `const pino = require(${JSON.stringify(join(ROOT, 'node_modules/pino'))});
pino(pino.transport({ target: 'distributed-logger/pino', options: { target: process.argv[2] } })).info('transported');
`;

const COMPLAINT = /unrecognized flag|^\(node:\d+\) /m;

// What `npm run` adds would make npm on the machines act as if it were in this repository.
for (const name of Object.keys(process.env))
  if (/^npm_(?!config_(registry|cache|userconfig)$)/.test(name)) delete process.env[name];
process.env.CONSUL_BIN = (await findConsul()).path;
const root = await realpath(await mkdtemp(join(tmpdir(), 'dlog-install-')));
after(() => rm(root, { recursive: true }));
const repository = join(root, 'repository');
await copyRepository(repository);
const packed = await run('npm', ['pack', '--silent'], { cwd: repository, timeoutMs: PACK_TIMEOUT_MS });
const SOURCES = { tarball: join(repository, packed.trim()), git: `git+file://${repository}` };

it('npm pack leaves the repository as it was', async () => {
  assert.equal(await run('git', ['status', '--porcelain', '--untracked-files=no'], { cwd: repository }), '');
});

it('the tarball has no script that npm would run, or warn about, at an install', async () => {
  const { scripts } = JSON.parse(await run('tar', ['-xzOf', SOURCES.tarball, 'package/package.json']));
  for (const name of ['preinstall', 'install', 'postinstall', 'prepare'])
    assert.equal(scripts[name], undefined);
});

it('a clone runs the main job after npm ci --omit=dev', async (t) => {
  const machine = await Machine.make(join(root, 'clone'));
  await machine.run('git', 'clone', '--quiet', repository, '.');
  await assert.rejects(machine.run('node', 'bin/dlog.js', 'status'), /is not installed\. Run `npm ci` in /);
  await machine.run('npm', 'ci', '--omit=dev', '--prefer-offline', '--no-audit');
  // As in the README.
  await machine.run('npm', 'install', '--global', '--ignore-scripts', `--prefix=${machine.prefix}`, '.');
  assert.match(await machine.run(join(machine.prefix, 'bin/dlog'), '--version'), /^dlog \d/);
  const words = ['npm', 'start', '--silent', '--'];
  const stack = new StackProcess(t, ['--rate', '20'], machine.environment, { words, cwd: machine.project });
  const [{ api }] = (await stack.event('ready')).loggers;
  await stack.event('record', ({ value }) => value === 'Message: 3');
  for (const path of ASSETS) assert.equal((await fetch(api + path)).status, 200, path);
  assert.match(
    await machine.run('node', 'bin/dlog.js', 'search', '"Message: 1"', '--url', api),
    /Message: 1/,
  );
  stack.child.kill('SIGTERM');
  await stack.exited;
  assertNoComplaint(stack);
});

/** V8 and Node write their complaints to stderr, which the stack passes on as lines of the process. */
function assertNoComplaint(stack: StackProcess): void {
  const lines = stack.events.flatMap((event) => (event.event === 'log' ? [event.message] : []));
  assert.deepEqual(
    lines.filter((line) => COMPLAINT.test(line)),
    [],
  );
  assert.doesNotMatch(stack.errors, COMPLAINT);
}

it('on an older Node.js, dlog says which version it requires', async () => {
  const machine = await Machine.make(join(root, 'old'), await nodeDirectory(OLD_NODE));
  const where = ['--global', `--prefix=${machine.prefix}`];
  await machine.run('npm', 'install', '--prefer-offline', '--no-audit', ...where, SOURCES.tarball);
  await assert.rejects(machine.run('dlog', 'start'), {
    code: 78,
    stdout: '',
    stderr: `dlog: Node.js 26.15.1 or later is required, but this is v${OLD_NODE}. Install it from https://nodejs.org.\n`,
  });
});

const CASES = [
  { source: 'tarball', place: 'project' },
  { source: 'tarball', place: 'global' },
  { source: 'git', place: 'project' },
  { source: 'git', place: 'global' },
] as const;

for (const { source, place } of CASES)
  describe(`from ${source}, ${place}`, () => {
    const consul = sharedConsul();
    let machine: Machine;
    let modules: string;
    let dlog: string;

    before(async () => {
      machine = await Machine.make(join(root, `${source}-${place}`));
      const where = place === 'global' ? ['--global', `--prefix=${machine.prefix}`] : [];
      if (place === 'project') await writeFile(join(machine.project, 'package.json'), '{}');
      await machine.run('npm', 'install', '--prefer-offline', '--no-audit', ...where, SOURCES[source]);
      // This fails if a dependency is missing.
      await machine.run('npm', 'ls', '--all', ...where);
      modules =
        place === 'global' ? join(machine.prefix, 'lib/node_modules') : join(machine.project, 'node_modules');
      dlog = place === 'global' ? join(machine.prefix, 'bin/dlog') : join(modules, '.bin/dlog');
      assert.match(await machine.run(dlog, '--version'), /^dlog \d/);
    });

    it('carries only what runs', async (t) => {
      const sizeMiB = Number.parseInt(await run('du', ['-sk', modules]), 10) / 1024;
      t.diagnostic(`${sizeMiB.toFixed(1)} MiB`);
      assert.ok(sizeMiB < MAX_INSTALLED_MIB[source], `${sizeMiB} MiB`);
      const commands = await readdir(join(dlog, '..'));
      if (source === 'tarball') assert.deepEqual(commands, ['dlog', 'kubectl-dlog']);
      assert.ok(!commands.includes('node'), 'it would replace the Node of the project');
    });

    it('dlog start runs the main job through a failover, and ends at SIGTERM', async (t) => {
      // --offline and --no: npx must never look for dlog in a registry.
      const words =
        place === 'global' ? [dlog, 'start'] : ['npm', 'exec', '--offline', '--no', '--', 'dlog', 'start'];
      const stack = new StackProcess(t, ['--rate', '20', '--demo'], machine.environment, {
        words,
        cwd: machine.project,
      });
      const { loggers } = await stack.event('ready');
      const demo = await stack.event('note', ({ message }) => message.startsWith('the demo logs'));
      assert.match(demo.message, /are stored/);
      const apis = loggers.map(({ api }) => api);
      const { id, epoch } = await stack.event('record', ({ topic }) => !topic, stack.events.length);
      process.kill(loggers.find((logger) => logger.id === id)?.pid as number, 'SIGKILL');
      const { value } = await stack.event('record', (record) => !record.topic && record.epoch > epoch);
      await stack.event('restarted');
      assertEveryNumberOnce(await recordsUpTo(apis, Number(value.replace('Message: ', ''))));
      const api = loggers.find((logger) => logger.id !== id)?.api as string;
      for (const path of ASSETS) assert.equal((await fetch(api + path)).status, 200, path);
      await machine.run(dlog, 'produce', 'hello', '--url', api);
      assert.match(await machine.run(dlog, 'tail', '--from', '0', '--grep', 'hello', '--url', api), /hello/);
      stack.child.kill('SIGTERM');
      await untilGone(stack.pids());
      await stack.exited;
      assert.equal(stack.events.at(-1)?.event, 'stopped');
      assertNoComplaint(stack);
    });

    it('dlog serve runs one logger, and ends in order at a signal to its process group', async (t) => {
      const [api, peer] = await freePorts(2);
      const url = `http://127.0.0.1:${api}`;
      const env = {
        ...process.env,
        ...machine.environment,
        DLOG_ID: 'one',
        DLOG_PEERS: `one=127.0.0.1:${peer}`,
        DLOG_PEER_ADDRESS: `127.0.0.1:${peer}`,
        DLOG_PEER_HOST: '127.0.0.1',
        DLOG_PEER_PORT: String(peer),
        DLOG_API_HOST: '127.0.0.1',
        DLOG_API_PORT: String(api),
        DLOG_CONSUL_URLS: consul().urls.join(','),
        DLOG_KUBERNETES: 'off',
      };
      const logger = spawn(dlog, ['serve'], { cwd: machine.project, env, stdio: 'ignore', detached: true });
      const exited = once(logger, 'exit');
      t.after(() => void logger.kill('SIGKILL'));
      await machine.run(dlog, 'produce', 'served', '--url', url);
      assert.equal(await machine.run(dlog, 'tail', '--url', url, '--format', '%v'), 'served\n');
      if (place === 'project') {
        await t.test('the client compiles and runs', async () => {
          await writeFile(join(machine.project, 'application.mts'), APPLICATION);
          const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
          const types = ['--types', 'node', '--typeRoots', join(ROOT, 'node_modules/@types')];
          await machine.run('node', tsc, '--strict', '--module', 'nodenext', ...types, 'application.mts');
          assert.equal(await machine.run('node', 'application.mjs', url), 'imported\n');
        });
        await writeFile(join(machine.project, 'logging.cjs'), LOGGING);
        await machine.run('node', 'logging.cjs', url);
        assert.match(await machine.run(dlog, 'tail', '--url', url, '-n', '1'), /"msg":"transported"/);
      }
      process.kill(-(logger.pid as number), 'SIGTERM');
      assert.deepEqual(await exited, [0, null]);
    });
  });
