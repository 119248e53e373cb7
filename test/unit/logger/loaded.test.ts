// Modules that a logger must not load at start, because they would waste memory.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { it } from 'node:test';
import { fileURLToPath } from 'node:url';

const START = fileURLToPath(new URL('../../../src/logger/start.ts', import.meta.url));
const API = fileURLToPath(new URL('../../../src/interfaces/http/index.ts', import.meta.url));
const BUDGET = fileURLToPath(new URL('../../../src/common/memory/memory-budget.ts', import.meta.url));
const LISTED = `
  import { createRequire } from 'node:module';
  await import(${JSON.stringify(START)});
  const { createApi } = await import(${JSON.stringify(API)});
  const { MemoryBudget } = await import(${JSON.stringify(BUDGET)});
  createApi({ service: { memory: new MemoryBudget() }, limits: {}, log: {}, metrics: {}, metricsText: null, version: '' });
  const packages = Object.keys(createRequire(import.meta.url).cache);
  process.stdout.write(JSON.stringify({ node: process.moduleLoadList, packages }));
`;

it('loads no second HTTP client, no compiler of schemas and no WebSocket server', () => {
  const arguments_ = ['--input-type=module', '--eval', LISTED];
  const { node, packages } = JSON.parse(execFileSync(process.execPath, arguments_, { encoding: 'utf8' }));
  assert.ok(node.includes('NativeModule http'), "Node's list of what it has loaded is read right");
  assert.ok(packages.some((file: string) => file.includes('/node_modules/fastify/')));
  assert.deepEqual(
    [...node, ...packages].filter((name: string) => /undici|node_modules.(ajv|ws\b)/.test(name)),
    [],
  );
});
