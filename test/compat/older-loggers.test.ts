// Today's dlog asks the released loggers. It gives the right answer or fails, and never prints what a part of the request has found.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runCli } from '../support/cli.ts';
import { runInProcess } from '../support/cli-in-process.ts';
import { sharedConsul } from '../support/consul.ts';
import { Loggers } from '../support/loggers.ts';
import { RELEASES, release } from '../support/releases.ts';

const consul = sharedConsul();
const VERSIONS = RELEASES.slice(RELEASES.indexOf('052873f1'));

/** The first release that answers, the command, and its answer. */
const COMMANDS = [
  ['052873f1', 'search --plain stream:stderr AND stock', /ERROR no stock/],
  ['d274a71d', 'search --count --namespace shop', /^6\n$/],
  ['d274a71d', 'search --count pod/scheduler-0', /^1\n$/],
  ['1925b556', 'search --count deploy/checkout', /^2\n$/],
  ['1925b556', 'search --count NOT _pattern:"red" AND red', /^3\n$/],
  ['1925b556', 'search --plain workload:checkout AND declined', /^level=error msg="card declined"\n$/],
  ['1925b556', 'stats --json --by service_extracted failed AND level:error', /"payments"/],
  ['5fe409c4', 'search --count _cause:"quota exceeded"', /^1\n$/],
] as const;

/** No release up to ba114533 knows their parameters. */
const SINCE_0_11 = ['search --highest status', 'stats --distinct level', 'stats --share level:error'];

for (const name of VERSIONS)
  test(`dlog with a logger of ${name}`, async (t) => {
    const { logger: main } = await release(name);
    const { apis } = await Loggers.start(t, { consulUrls: consul().urls, count: 1, main });
    const body = readFileSync(new URL('queries/lines.txt', import.meta.url));
    assert.equal((await fetch(`${apis[0]}/api/v1/lines`, { method: 'POST', body })).status, 200);
    for (const [since, command, answer] of COMMANDS) {
      const { code, output, errors } = await runCli([...command.split(' '), '--url', apis[0]]);
      const isKnown = VERSIONS.indexOf(name) >= VERSIONS.indexOf(since);
      assert.equal(code, isKnown ? 0 : 1, `${command}: ${output}${errors}`);
      assert.match(output, isKnown ? answer : /^$/, command);
      if (!isKnown) assert.match(errors, /runs 0\.[3-5]\.0.*needs 0\.[4-6]\.0 or later/, command);
    }
    for (const command of VERSIONS.indexOf(name) <= VERSIONS.indexOf('ba114533') ? SINCE_0_11 : []) {
      const ran = runInProcess([...command.split(' '), '--url', apis[0]]);
      assert.match((await ran.done).code, /^(invalid-request|not-found)$/, command);
      assert.equal(ran.output, '', command);
    }
  });
