// The steady soak's samples, and the check that they level off.
import assert from 'node:assert/strict';
import { BYTES_PER_MIB, FILES, MEMORY, relativeGrowth, valueIn } from '../gauges.ts';

/** The share of the run in which the sizes may still rise: records and their objects take three tenths of it to expire. */
const WARM_UP_SHARE = 0.4;
const SAMPLES_MIN = 9;

/**
 * `growthMax` is the allowed `relativeGrowth` after the warm-up. What is never freed grows by 0.8. The sizes on disk and in the bucket rise
 * and fall, because they are freed in whole blocks, segments and sweeps.
 */
const GAUGES = {
  memory: { title: 'memory MiB', unit: BYTES_PER_MIB, growthMax: 0.15 },
  files: { title: 'open files', unit: 1, growthMax: 0.25 },
  index: { title: 'index KiB', unit: 1024, growthMax: 0.4 },
  log: { title: 'log MiB', unit: BYTES_PER_MIB, growthMax: 0.4 },
  objects: { title: 'objects', unit: 1, growthMax: 0.4 },
};

export type Sample = Record<keyof typeof GAUGES, number>;

const NAMES = Object.keys(GAUGES) as (keyof Sample)[];

export const sampleOf = (metrics: string, objects: number): Sample => ({
  memory: valueIn(metrics, MEMORY),
  files: valueIn(metrics, FILES),
  index: valueIn(metrics, 'distributed_logger_search_index_bytes'),
  log: valueIn(metrics, 'distributed_logger_log_size_bytes'),
  objects,
});

export const TITLES = NAMES.map((name) => GAUGES[name].title);

export const cellsOf = (sample: Sample): number[] =>
  NAMES.map((name) => Math.round(sample[name] / GAUGES[name].unit));

/** Returns a line for the report. A gauge that stays at 0 fails too, since the run has then not tested it. */
export function assertLevel(samples: readonly Sample[]): string {
  const settled = samples.slice(Math.ceil(samples.length * WARM_UP_SHARE));
  assert.ok(settled.length >= SAMPLES_MIN, `${samples.length} samples are too few`);
  const growthOf = (name: keyof Sample): number => relativeGrowth(settled.map((sample) => sample[name]));
  const text = `growth after the warm-up: ${NAMES.map((name) => `${name} ${Math.round(100 * growthOf(name))} %`).join(', ')}`;
  const rising = NAMES.filter((name) => !(growthOf(name) <= GAUGES[name].growthMax));
  assert.ok(rising.length === 0, `not level: ${rising.join(', ')}; ${text}`);
  return text;
}
