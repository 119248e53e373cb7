// Tests the requirements of the npm scripts: the version of Node.js, the platform, and permission for install scripts.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const readJson = (file: string) => JSON.parse(readFileSync(`${root}${file}`, 'utf8'));
const manifest = readJson('package.json');

test('dlog reports a Node.js that is too old, and runs on the oldest that the manifests allow', () => {
  const { node } = manifest.engines;
  assert.deepEqual(
    [manifest.devEngines.runtime.version, readJson('packages/client/package.json').engines.node],
    [node, node],
  );
  const oldest = node.replace('>=', '');
  const runOn = (version: string) => {
    const preload = `data:text/javascript,Object.defineProperty(process.versions,'node',{value:'${version}'})`;
    const words = ['--import', preload, 'bin/dlog.js', '--version'];
    return spawnSync(process.execPath, words, { cwd: root, encoding: 'utf8' });
  };
  for (const version of ['8.17.0', '24.20.0', '26.2.0', '26.15.0']) {
    const { status, stderr } = runOn(version);
    assert.equal(status, 78, version);
    assert.match(stderr, new RegExp(`^dlog: Node.js ${oldest} or later is required, but this is v.+\n$`));
  }
  for (const version of [oldest, '26.100.0', '27.0.0']) assert.match(runOn(version).stdout, /^dlog \d/);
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
