// Loki's vectors and matrices have the form of Prometheus', so its own client must be able to read them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startApi } from '../support/api.ts';
import { NOON_MS, nanos, push } from '../support/loki.ts';
import { promtool } from '../support/prometheus.ts';

const NOON = NOON_MS / 1000;

test("promtool reads samples, series and values from Loki's API", async (t) => {
  const { url } = await startApi(t);
  await push(url, [
    {
      stream: { app: 'web' },
      values: [
        [nanos(10), 'ms=1.5'],
        [nanos(70), 'ms=3'],
        [nanos(80), 'ms=4'],
      ],
    },
    { stream: { app: 'mail' }, values: [[nanos(10), 'sent']] },
  ]);
  const query = async (kind: string, options: string[], ...words: string[]) =>
    JSON.parse(await promtool(['query', '--format=json', kind, ...options, `${url}/loki`, ...words]));
  const period = [`--start=${NOON}`, `--end=${NOON + 120}`];
  const instant = (text: string) => query('instant', [`--time=${NOON + 100.5}`], text);
  assert.deepEqual(await instant('sum by (app) (count_over_time({}[5m])) > 1'), [
    { metric: { app: 'web' }, value: [NOON + 100.5, '3'] },
  ]);
  assert.deepEqual(await instant('1 + 2 * 3'), [NOON + 100.5, '7']);
  assert.deepEqual(await instant('vector(1) / 0'), [{ metric: {}, value: [NOON + 100.5, 'NaN'] }]);
  assert.deepEqual(
    await query('range', [...period, '--step=1m'], 'avg_over_time({} | logfmt | unwrap ms [1m]) by (app)'),
    [
      {
        metric: { app: 'web' },
        values: [
          [NOON + 60, '1.5'],
          [NOON + 120, '3.5'],
        ],
      },
    ],
  );
  assert.deepEqual(await query('series', [...period, '--match={app="mail"}']), [
    { app: 'mail', service_name: 'mail' },
  ]);
  assert.deepEqual(await query('labels', period, 'app'), ['mail', 'web']);
});
