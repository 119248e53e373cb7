// The checks and edits of scripts/release.ts. test/release builds and installs a whole release.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { checkVersions, pointChartAt, shippedOnly } from '../../../scripts/release.ts';

const CHART = 'charts/distributed-logger';
const read = (...path) => readFileSync(join(...path), 'utf8');
const { version } = JSON.parse(read('package.json'));
const temporary = () => mkdtempDisposableSync(join(tmpdir(), 'distributed-logger-release-'));

test('the tag must name the version of the program, the client and the chart', () => {
  checkVersions(`v${version}`);
  const places = /version in package.json .* in packages\/client.* version in .*Chart.yaml .* appVersion in/;
  for (const tag of ['v0.0.1', version, `v${version}-rc.1`]) assert.throws(() => checkVersions(tag), places);
});

test("the manual's commands name the files of this version", () => {
  const pages = ['how-to/install.md', 'reference/start.md', 'reference/client.md']
    .map((page) => read('docs', page))
    .join('');
  assert.deepEqual(
    new Set(pages.match(/(?<=(?:image|dlog|manual|logger|client)[-:])\d+\.\d+\.\d+/g)),
    new Set([version]),
  );
});

test('bad arguments and uncommitted changes are refused before anything is built', () => {
  using clone = temporary();
  for (const file of ['package.json', 'packages/client/package.json', `${CHART}/Chart.yaml`])
    cpSync(file, join(clone.path, file));
  const options = { cwd: clone.path, encoding: 'utf8' } as const;
  spawnSync('sh', ['-c', 'git init && git add .'], options);
  for (const [words, message] of [
    ['registry.example', /usage/],
    ['ghcr.io/Owner out', /lower-case/],
    ['registry.example out --runbooks docs/how-to/runbooks', /--runbooks must be a URL/],
    ['registry.example out --tag v0.0.1', /the tag is v0.0.1/],
    ['registry.example charts', /charts is not empty/],
    ['registry.example out', /commit your changes/],
  ] as const) {
    const { status, stderr } = spawnSync(
      process.execPath,
      [resolve('scripts/release.ts'), ...words.split(' ')],
      options,
    );
    assert.match(stderr, message);
    assert.deepEqual([status, existsSync(join(clone.path, 'out'))], [1, false]);
  }
});

test('the published chart differs in its default image and in the command that fetches it', () => {
  using chart = temporary();
  for (const name of ['values.yaml', 'Chart.yaml', 'README.md'])
    writeFileSync(join(chart.path, name), read(CHART, name));
  pointChartAt(chart.path, 'registry.example:5000/team');
  const repository = 'registry.example:5000/team/distributed-logger';
  const values = parse(read(CHART, 'values.yaml'));
  assert.deepEqual(parse(read(chart.path, 'values.yaml')), {
    ...values,
    image: { ...values.image, repository },
  });
  assert.ok(read(chart.path, 'Chart.yaml').includes(`image: ${repository}:${version}\n`));
  assert.match(
    read(chart.path, 'README.md'),
    /^```sh\nhelm pull oci:\S+\/team\/charts\/distributed-logger .*\n```\n\n## Guides$/m,
  );
  assert.throws(() => pointChartAt(chart.path, 'other.example'), /values.yaml has no line/);
});

test('the published chart links to the runbooks at the given URL', () => {
  using chart = temporary();
  for (const name of ['values.yaml', 'Chart.yaml', 'README.md'])
    writeFileSync(join(chart.path, name), read(CHART, name));
  const runbooks = 'https://git.example/team/logger/blob/v1.0.0/docs/how-to/runbooks';
  pointChartAt(chart.path, 'registry.example', runbooks);
  assert.equal(parse(read(chart.path, 'values.yaml')).monitoring.rules.runbooks, runbooks);
});

test('the bill of materials has the bundled packages, and the installed ones with all that they need', () => {
  const needs = {
    'root@1': ['web@1', 'native@1', 'native-tool@1'],
    'web@1': ['router@2', 'unused@1'],
    'native@1': ['native-linux@1'],
    'native-tool@1': ['router@1'],
    'native-linux@1': [],
    'router@1': [],
    'router@2': [],
    'unused@1': [],
  };
  const [component, ...components] = Object.keys(needs).map((ref) => ({
    'bom-ref': ref,
    name: ref.split('@')[0],
  }));
  const dependencies = Object.entries(needs).map(([ref, dependsOn]) => ({ ref, dependsOn }));
  const bill = { metadata: { component }, components, dependencies };
  const shipped = shippedOnly(bill, ['web@1', 'router@2'], ['native']);
  assert.deepEqual(
    shipped.components.map((each) => each['bom-ref']),
    ['web@1', 'native@1', 'native-linux@1', 'router@2'],
  );
  assert.deepEqual(shipped.dependencies.slice(0, 2), [
    { ref: 'root@1', dependsOn: ['web@1', 'native@1'] },
    { ref: 'web@1', dependsOn: ['router@2'] },
  ]);
  assert.throws(() => shippedOnly(bill, ['web@3'], []), /lacks web@3/);
});
