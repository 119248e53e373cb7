// Checks the Dockerfile by reading it. The end-to-end tests show that it builds.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import { loggerSettings, producerSettings } from '../../src/common/config.ts';
import { dockerfile, stage } from '../support/dockerfile.ts';

const product = dockerfile.slice(dockerfile.lastIndexOf('\nFROM '));

describe('the image', () => {
  it('has no base image, and the same Node as the package in all stages', async () => {
    const { engines } = JSON.parse(await readFile('package.json', 'utf8'));
    const [major] = /\d+/.exec(engines.node) ?? [];
    assert.match(product, /^FROM scratch AS product$/m);
    const others = [...dockerfile.matchAll(/^FROM (node\S+)/gm)].map(([, image]) => image);
    assert.deepEqual([...new Set(others)], [`node:${major}-slim`]);
  });

  it('runs with a numeric user other than root, like the chart’s pods', async () => {
    const [, user] = /^USER (\d+):\d+$/m.exec(product) ?? [];
    assert.equal(user, '65532');
    const { podSecurityContext } = parse(
      await readFile('charts/distributed-logger/values.yaml', 'utf8'),
    ) as Record<string, Record<string, unknown>>;
    assert.equal(podSecurityContext?.runAsUser, Number(user));
  });

  it('contains no packages besides the bundle', () => {
    assert.doesNotMatch(product, /^COPY .*node_modules/m);
  });

  it('is released for amd64 and arm64, and the lock has the bundler for both', async () => {
    assert.match(
      await readFile('.github/workflows/release.yml', 'utf8'),
      /npm run release .* --platform linux\/amd64,linux\/arm64$/m,
    );
    const { packages } = JSON.parse(await readFile('package-lock.json', 'utf8'));
    for (const cpu of ['x64', 'arm64']) assert.ok(packages[`node_modules/@esbuild/linux-${cpu}`], cpu);
  });

  it('exposes the ports that the programs listen on', () => {
    const [api, peer, producer] = [loggerSettings.apiPort, loggerSettings.peerPort, producerSettings.port];
    const beat = '9091'; // by default a free port, but the chart sets it
    const [, exposed] = /^EXPOSE (.*)$/m.exec(product) ?? [];
    assert.deepEqual(exposed?.split(' '), [api.fallback, peer.fallback, beat, producer.fallback]);
  });

  it('has dlog on its path, like the dev stage, and every program under the same name in both', () => {
    const shim = (node: string): string =>
      `printf '#!${node}\\nimport("/app/dist/cli/main.js");\\n' > /usr/local/bin/dlog && chmod 755 /usr/local/bin/dlog`;
    assert.ok(stage('build').includes(shim('/nodejs/bin/node --max-old-space-size=32')));
    assert.match(stage('product'), /^COPY --from=build \/usr\/local\/bin\/dlog \/usr\/local\/bin\/dlog$/m);
    assert.ok(stage('dev').includes(shim('/usr/bin/env -S node --max-heap-size=32')));
    const programs = stage('dev')
      .match(/(?<=for (program|folder) in ).*(?=; do)/g)
      .join(' ')
      .split(' ')
      .map((folder) => folder.split('/').at(-1));
    assert.deepEqual(programs, ['logger', 'producer', 'secrets', 'cli', 'collector', 'events']);
  });

  it('gets all files that it copies through .dockerignore', async () => {
    const ignore = await readFile('.dockerignore', 'utf8');
    const copied = [...dockerfile.matchAll(/^COPY (?!--from)(.*)$/gm)].flatMap(([, words]) =>
      (words ?? '')
        .split(' ')
        .filter((word) => !word.startsWith('--'))
        .slice(0, -1),
    );
    assert.ok(copied.length > 0);
    for (const path of copied) assert.ok(ignore.split('\n').includes(`!${path}`), path);
  });
});
