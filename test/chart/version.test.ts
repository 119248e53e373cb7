// The chart works only with the defaults and the image of its own version. running.test.ts covers the version of running loggers.
import assert from 'node:assert/strict';
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { parse } from 'yaml';
import { lastRelease } from '../support/releases.ts';
import { chartDirectory, renderText, runHelm } from '../support/tools.ts';

const read = (path: string): Promise<string> => readFile(join(chartDirectory, path), 'utf8');
const { appVersion } = parse(await read('Chart.yaml'));
const { chart: last } = await lastRelease();

const template = (chart: string, ...parameters: string[]): Promise<string> =>
  runHelm(['template', 'demo', chart, ...parameters]);

/** A copy of the chart in which one file has another content. */
async function chartWith(t: TestContext, name: string, text: string): Promise<string> {
  const copy = await mkdtemp(join(tmpdir(), 'distributed-logger-chart-'));
  t.after(() => rm(copy, { recursive: true }));
  await cp(chartDirectory, copy, { recursive: true });
  await writeFile(join(copy, name), text);
  return copy;
}

// `helm upgrade --reuse-values` replaces the chart's values.yaml by that of the installed chart. These tests do the same to a copy.
describe('the defaults of another version', async () => {
  for (const [name, defaults] of Object.entries({
    'the last release': await readFile(join(last, 'values.yaml'), 'utf8'),
    'a later release': (await read('values.yaml')).replace(`{${appVersion}: true}`, '{99.0.0: true}'),
  }))
    it(`fail with --reuse-values, but not as a values file: ${name}`, async (t) => {
      const chart = await chartWith(t, 'values.yaml', defaults);
      for (const parameters of [[], ['--set=collector.enabled=true']])
        await assert.rejects(template(chart, ...parameters), /Upgrade with --reset-then-reuse-values/);
      // The file's values count, even where today's defaults differ.
      const { secrets, logger, consul } = parse(defaults);
      const own = {
        'secrets.generate': secrets.generate,
        'logger.resources': logger.resources,
        'consul.resources': consul.resources,
      };
      assert.equal(
        await template(chartDirectory, `--values=${chart}/values.yaml`),
        await template(
          chartDirectory,
          ...Object.entries(own).map(([path, value]) => `--set-json=${path}=${JSON.stringify(value)}`),
        ),
      );
    });

  it('fail in the first line of every template', async () => {
    const paths = await readdir(join(chartDirectory, 'templates'), { recursive: true });
    for (const path of paths.filter((each) => /^[^_].*\./.test(basename(each)))) {
      const [first] = (await read(join('templates', path))).split('\n');
      assert.equal(first, '{{- include "distributed-logger.addDefaults" . -}}', path);
    }
  });
});

describe('image.tag', () => {
  const digest = `sha256:${'a'.repeat(64)}`;
  const [major, minor] = appVersion.split('.').map(Number);
  const rendered = (tag: string) =>
    renderText({ values: { image: { repository: 'registry.test:5000/logger', tag } } });

  it('fails with the step if it names another version', async () => {
    for (const tag of [
      '0.12.0',
      'v0.3.0',
      `0.11.0@${digest}`,
      `${major}.${minor}.99`,
      `${major}.${minor + 1}.0`,
    ])
      await assert.rejects(
        rendered(tag),
        ({ stderr }) => stderr.includes('Remove image.tag from your values'),
        tag,
      );
  });

  it('may name this version, a digest, or a build of the user or of Skaffold', async () => {
    const builds = ['latest', '7.2.0', '0.1.57', '2027.1.0', '2027.01.04', '20270104', '0.11.0-own'];
    for (const tag of [appVersion, `v${appVersion}`, digest, ...builds, `v0.11.0-4-g1a2b3c4-dirty@${digest}`])
      assert.ok((await rendered(tag)).includes(tag), tag);
  });

  it('follows a chart that was packaged with another version', async (t) => {
    for (const version of ['0.5.0', 'main']) {
      const text = (await read('Chart.yaml')).replace(/^appVersion: .*/m, `appVersion: ${version}`);
      const objects = await template(await chartWith(t, 'Chart.yaml', text));
      assert.ok(objects.includes(`image: distributed-logger:${version}\n`));
    }
  });
});
