// Tests the manifests in the documentation: separate files, and those within commands.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import { entryOf } from '../../src/pod-logs/search/fields/parse.ts';
import { startApi } from '../support/api.ts';
import { blocksOf } from '../support/connect-guide.ts';
import { conformityProblems, manifests } from '../support/tools.ts';

const HERE_DOCUMENT = /^ *kubectl apply --filename - <<'YAML'\n([\s\S]*?)\n *YAML$/gm;
/** Not part of Kubernetes itself, so there is no schema for it. */
const FOREIGN = /^snapshot\.storage\.k8s\.io\//;

test('manifests in the documents are valid', async () => {
  const texts = globSync('docs/**/*.md').flatMap((page) =>
    [...readFileSync(page, 'utf8').matchAll(HERE_DOCUMENT)].map(([, text]) => text as string),
  );
  assert.ok(texts.length >= 2);
  const objects = [...texts, blocksOf('Fluent Bit')[1]]
    .flatMap(manifests)
    .filter(({ apiVersion }) => !FOREIGN.test(apiVersion));
  assert.deepEqual(objects.map(({ kind }) => kind).sort(), ['PersistentVolumeClaim', 'Pod', 'Secret']);
  assert.deepEqual(
    await conformityProblems(objects.map((object) => JSON.stringify(object)).join('\n---\n')),
    [],
  );
});

/** A container's line with the fields that Fluent Bit's parser `cri` and its filter `kubernetes` add. */
const SENT = JSON.stringify({
  time: '2026-01-31T12:00:00.000000001Z',
  stream: 'stderr',
  _p: 'F',
  log: '{"level":"error","msg":"declined"}',
  kubernetes: { pod_name: 'shop-0', namespace_name: 'default', container_name: 'web' },
});

test("Fluent Bit's route takes a wrapped line, and a search sees through the wrapping", async (t) => {
  const { pipeline } = parse(blocksOf('Fluent Bit', { '/topics/orders': '' })[0]);
  const [input] = pipeline.inputs;
  const [output] = pipeline.outputs;
  assert.deepEqual(
    [input.skip_long_lines, output.format, output.retry_limit],
    [true, 'json_lines', 'no_limits'],
  );
  const { url, logger } = await startApi(t);
  const headers = { 'content-type': 'application/x-ndjson' };
  const answer = await fetch(`${url}${output.uri}`, { method: 'POST', headers, body: `${SENT}\n` });
  assert.equal(answer.status, 200, await answer.text());
  assert.deepEqual(await logger.values(), [SENT]);
  const entry = entryOf(SENT, 0);
  assert.deepEqual([entry.level, entry.service, entry.message], ['error', 'web', 'declined']);
});
