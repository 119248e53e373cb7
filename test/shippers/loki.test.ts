// Clients of Loki's API, as their authors published them, against a follower of three loggers.
import assert from 'node:assert/strict';
import { symlink, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { findPython, lokiClientsForNode, lokiHandlerForPython } from '../../scripts/tools/index.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers } from '../support/loggers.ts';
import { linesOf } from '../support/loki.ts';
import { directoryOf, startShipper } from './shipping.ts';

const COUNT = 300;
const TENANT = { 'X-Scope-OrgID': 'apps' };
const MESSAGES = Array.from({ length: COUNT }, (_, at) => `order ${at} für "Zoë"`);

// Each logs its input as errors.
const EACH_LINE = `for await (const line of (await import('node:readline')).createInterface({ input: process.stdin })) logger.error(line);`;
const pino = (host: string): string => `
import pino from 'pino';
const options = { host: '${host}', labels: { app: 'pino' }, headers: ${JSON.stringify(TENANT)}, batching: { interval: 1 } };
const logger = pino(pino.transport({ target: 'pino-loki', options }));
${EACH_LINE}`;
const winston = (host: string): string => `
import winston from 'winston';
import Loki from 'winston-loki';
const loki = new Loki({ host: '${host}', labels: { app: 'winston' }, headers: ${JSON.stringify(TENANT)}, interval: 1, format: winston.format.json() });
if (loki.batcher.contentType !== 'application/x-protobuf') throw new Error('winston-loki has fallen back to JSON');
const logger = winston.createLogger({ transports: [loki] });
${EACH_LINE}`;
const python = (host: string): string => `
import logging, sys
from loki_logger_handler.loki_logger_handler import LokiLoggerHandler
logger = logging.getLogger("checkout")
logger.addHandler(LokiLoggerHandler("${host}/loki/api/v1/push", {"app": "python"}, additional_headers=${JSON.stringify(TENANT)}, timeout=1))
for line in sys.stdin:
    logger.error("%s", line.rstrip())`;

const consul = sharedConsul();

test("Loki's senders push to a follower, and Perses' client reads their lines after the leader is killed", async (t) => {
  const [packages, PYTHONPATH] = await Promise.all([lokiClientsForNode(), lokiHandlerForPython()]);
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  const leader = await loggers.inSync();
  const { api } = loggers.others(leader)[0] as LoggerProcess;
  assert.ok((await fetch(`${leader.api}/api/v1/topics/apps`, { method: 'PUT' })).ok);
  const directory = await directoryOf(t);
  await symlink(join(packages, 'node_modules'), join(directory, 'node_modules'));
  await writeFile(join(directory, 'pino.mjs'), pino(api));
  await writeFile(join(directory, 'winston.mjs'), winston(api));
  const inputs = [
    startShipper(t, directory, [process.execPath, 'pino.mjs']),
    startShipper(t, directory, [process.execPath, 'winston.mjs']),
    startShipper(t, directory, [await findPython(), '-c', python(api)], { PYTHONPATH, PYTHONUTF8: '1' }),
  ];
  for (const input of inputs) input.write(`${MESSAGES.join('\n')}\n`);

  const perses = createRequire(import.meta.url)(
    join(packages, 'node_modules/@perses-dev/loki-plugin/lib/cjs/model/loki-client.js'),
  );
  const source = { datasourceUrl: api, headers: TENANT };
  const [start, end] = [-3600, 3600].map((seconds) => String(Math.floor(Date.now() / 1000) + seconds));
  const counted = 'sum by (app) (count_over_time({app=~".+"} | detected_level="error" [2h]))';
  const apps = ['pino', 'python', 'winston'];
  const counts = apps.map((app) => ({ metric: { app }, value: [Number(end), String(COUNT)] }));
  const hasAll = async () =>
    isDeepStrictEqual((await perses.query({ query: counted, time: end }, source)).data?.result, counts);
  await eventually('all lines are counted', hasAll);
  await leader.kill();
  await loggers.inSync(loggers.all.map(({ id }) => id));
  await eventually('the follower answers again', hasAll);

  for (const app of apps) {
    const query = `{service_name="${app}"} |= "order" | json | line_format "{{.msg}}{{.message}}" | keep app`;
    const { data } = await perses.queryRange({ query, start, end, limit: 1000 }, source);
    assert.deepEqual(linesOf(data.result).sort(), MESSAGES.toSorted(), app);
  }
  const { data } = await perses.queryRange({ query: `sum(${counted})`, start, end, step: '2h' }, source);
  assert.deepEqual(data.result, [{ metric: {}, values: [[Number(end), String(3 * COUNT)]] }]);
  assert.deepEqual((await perses.labels(start, end, source)).data, [
    'app',
    'hostname',
    'level',
    'service_name',
  ]);
  assert.deepEqual((await perses.labelValues('app', start, end, source)).data, apps);
  assert.deepEqual((await perses.series(['{app="winston"}'], start, end, source)).data, [
    { app: 'winston', level: 'error', service_name: 'winston' },
  ]);
  assert.equal((await perses.indexStats('{app="pino"}', start, end, source)).entries, COUNT);
  assert.equal(
    (await perses.volume({ query: '{app=~".+"}', start, end }, source)).data.result.length,
    apps.length,
  );
});
