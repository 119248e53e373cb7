import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../../../../scripts/tools/index.ts';
import { freePorts, isFree } from '../../../../src/tools/local-cluster/ports.ts';

const MODULE = new URL('../../../../src/tools/local-cluster/ports.ts', import.meta.url);
/** Without reservations, two random sets of this size almost always overlap. */
const MANY = 150;

test('another process does not get the same ports, even while nothing listens on them', async () => {
  const own = await freePorts(MANY);
  assert.equal(new Set(own).size, MANY);
  const script = `const { freePorts } = await import('${MODULE}'); console.log(String(await freePorts(${MANY})));`;
  const others = (await run(process.execPath, ['--input-type=module', '-e', script])).split(',').map(Number);
  assert.equal(others.length, MANY);
  assert.deepEqual(
    others.filter((port) => own.includes(port)),
    [],
  );
  assert.equal(await isFree(own[0] as number), true);
});
