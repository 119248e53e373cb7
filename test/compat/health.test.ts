// The last release's `dlog health` fails for every warning that it does not know, so a new one must not reach it if the cluster is healthy.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problemsIn } from '../../src/cli/commands/health.ts';
import { WARNING_CODES } from '../../src/common/contract/index.ts';
import { startApi } from '../support/api.ts';
import { runCli } from '../support/cli.ts';
import { lastRelease } from '../support/releases.ts';

const codesIn = ({ warnings }) => warnings.map(({ code }) => code);

async function loggerWithWarnings(t) {
  const api = await startApi(t);
  const { cluster } = api.logger.service;
  const healthy = cluster.status();
  const statusWith = (codes) => ({
    ...healthy,
    warnings: codes.map((code) => ({
      code,
      logger: healthy.id,
      message: `<${code}>`,
      since: 1,
      runbook: '',
    })),
  });
  const warn = (codes): void => {
    cluster.status = () => statusWith(codes);
  };
  const harmless = WARNING_CODES.filter((code) => problemsIn([statusWith([code])]).length === 0);
  return { url: api.url, warn, harmless };
}

test("the last release's dlog health fails for no harmless warning", async (t) => {
  const { dlog: main } = await lastRelease();
  const { url, warn, harmless } = await loggerWithWarnings(t);
  const health = () => runCli(['health', '--json', '--url', url], { main });
  warn(harmless);
  const { code, errors } = await health();
  assert.equal(code, 0, errors);
  warn(WARNING_CODES);
  assert.deepEqual(
    JSON.parse((await health()).output).problems,
    WARNING_CODES.filter((one) => !harmless.includes(one)).map((one) => `<${one}>`),
  );
});

test("the last release's dlog and other programs get all warnings", async (t) => {
  const { url, warn } = await loggerWithWarnings(t);
  warn(WARNING_CODES);
  const { dlog: main } = await lastRelease();
  const { output } = await runCli(['status', '--json', '--url', url], { main });
  assert.deepEqual(codesIn(JSON.parse(output)), WARNING_CODES);
  assert.deepEqual(codesIn(await (await fetch(`${url}/api/v1/status`)).json()), WARNING_CODES);
});
