// Tests the requirements of the npm scripts: Node 24, and permission for the install script that provides it.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const readJson = (file: string) => JSON.parse(readFileSync(`${root}${file}`, 'utf8'));
const manifest = readJson('package.json');

test('npm test reports a Node.js that is too old in one sentence', () => {
  assert.match(manifest.scripts.test, /^node -r \.\/scripts\/need-node-24\.cjs /);
  const preload = (version: string) => {
    const older = `data:text/javascript,Object.defineProperty(process,'versions',{value:{node:'${version}'}})`;
    const arguments_ = [
      '--import',
      older,
      '--input-type=module',
      '-e',
      "await import('./scripts/need-node-24.cjs')",
    ];
    return spawnSync(process.execPath, arguments_, { cwd: root, encoding: 'utf8' });
  };
  const { status, stderr } = preload('22.23.1');
  assert.equal(status, 78);
  assert.match(stderr, /^distributed-logger needs Node 24 or later, and this is v[^\n]+\n$/);
  assert.deepEqual([preload('24.0.0').status, preload('24.0.0').stderr], [0, '']);
});

test('npm 12 may run exactly the install scripts that are needed', () => {
  const packages: Record<string, { hasInstallScript?: boolean; os?: string[] }> =
    readJson('package-lock.json').packages;
  // A package for one system, such as fsevents, comes already built.
  const scripted = Object.entries(packages).filter(([, { hasInstallScript, os }]) => hasInstallScript && !os);
  const names = scripted.map(([path]) =>
    path.slice(path.lastIndexOf('node_modules/') + 'node_modules/'.length),
  );
  assert.deepEqual(manifest.allowScripts, Object.fromEntries(names.sort().map((name) => [name, true])));
});

test('npm ci may leave out the package node, and never installs it for users', () => {
  const { dev, optional } = readJson('package-lock.json').packages['node_modules/node'];
  assert.deepEqual({ dev, optional }, { dev: true, optional: true });
});

test('dlog downloads the Node that the tests run with', async () => {
  const { NODE_VERSION } = await import(`${root}bin/find-node.js`);
  assert.equal(NODE_VERSION, readJson('package-lock.json').packages['node_modules/node'].version);
});

test('npm start names WSL on Windows, and goes on elsewhere', () => {
  const [, script] = manifest.scripts.prestart.split(' ');
  const runOn = (platform: string) => {
    const preload = `data:text/javascript,Object.defineProperty(process,'platform',{value:'${platform}'})`;
    return spawnSync(process.execPath, ['--import', preload, script], { cwd: root, encoding: 'utf8' });
  };
  const { status, stderr } = runOn('win32');
  assert.equal(status, 69);
  assert.match(stderr, /use WSL/);
  assert.equal(runOn('darwin').status, 0);
});
