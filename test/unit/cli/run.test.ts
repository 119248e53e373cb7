import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { parseArguments } from '../../../src/cli/arguments.ts';
import { run } from '../../../src/cli/run.ts';

test('only a command that needs a logger looks for one on this machine', async (t) => {
  let probes = 0;
  const server = createServer((_, response) => {
    probes += 1;
    response.end('{"id":"logger-0"}');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const local = [`http://127.0.0.1:${server.address().port}`];
  const probesOf = async (...args: string[]) => {
    const invocation = parseArguments(args, {});
    const behaviour = { ...invocation.behaviour, async act() {} };
    await run({ ...invocation, behaviour, local }, { signal: t.signal });
    return probes;
  };
  assert.equal(await probesOf('bucket', 'list', 's3://logs'), 0);
  assert.equal(await probesOf('bucket', 'export', 's3://logs'), 0);
  assert.equal(await probesOf('restore', 'data'), 0);
  assert.equal(await probesOf('backup'), 1);
});
