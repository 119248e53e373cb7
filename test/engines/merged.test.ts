// DuckDB runs the manual's view on a day that the export merges, at each moment at which a run can be killed.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { S3Server } from '../support/s3-server.ts';
import { DAY_MS, exportedLog, TABLE } from '../unit/pod-logs/export/table.ts';
import { startDuckdb } from './python.ts';

const PAGE = readFileSync(new URL('../../docs/reference/export.md', import.meta.url), 'utf8');
const [VIEW] = /^CREATE VIEW .*/m.exec(PAGE);
const HOURS = ['a', 'b', 'c'];

test('DuckDB misses no record while a day is merged, and then has each once', async (t) => {
  const s3 = await S3Server.start();
  t.after(() => s3.close());
  const duckdb = await startDuckdb(t, s3);
  const log = await exportedLog();
  /** The count of each error, in a copy of the table as it is now. */
  async function counts() {
    const url = s3.newUrl();
    const prefix = url.split('/').at(-1);
    for (const key of log.keys()) await s3.write(key.replace(TABLE, prefix), Buffer.from(log.bytesOf(key)));
    const view = VIEW.replace('CREATE', 'CREATE OR REPLACE').replace('s3://my-bucket/table', url);
    const query = `${view} SELECT fields['error'], count(*) FROM logs WHERE fields['error'] = message GROUP BY ALL ORDER BY ALL`;
    return Object.fromEntries(await duckdb('', `db.sql(${JSON.stringify(query)}).fetchall()`));
  }
  for (const name of HOURS) {
    log.append(JSON.stringify({ error: name, msg: name }));
    await log.saveAndRun();
    log.clock.ms += 3_600_000;
  }
  log.clock.ms += DAY_MS;
  log.append('the next day');
  const seen = [];
  const watched =
    (name) =>
    async (...given) => {
      await log.place[name](...given);
      seen.push(await counts());
    };
  await log.saveAndRun({
    place: { list: log.place.list.bind(log.place), put: watched('put'), remove: watched('remove') },
  });
  for (const counted of seen) assert.deepEqual(Object.keys(counted), HOURS);
  assert.ok(seen.some(({ a, b, c }) => a + b + c === 6));
  assert.deepEqual([seen.at(-1), log.keys().length], [{ a: 1, b: 1, c: 1 }, 2]);
});
