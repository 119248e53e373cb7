// The steady soak's samples, and the check that they level off.
import assert from 'node:assert/strict';
import { median } from '../../bench/numbers.ts';
import { BYTES_PER_MIB, FILES, MEMORY, valueIn } from '../gauges.ts';

const SAMPLES_MIN = 15;

/**
 * `growthMax` is the allowed growth from the middle third of the run to the last. What is never freed grows by 0.67. The sizes on disk and
 * in the bucket rise and fall, because they are freed in whole blocks, segments and sweeps.
 */
const GAUGES = {
  memory: { title: 'memory MiB', unit: BYTES_PER_MIB, growthMax: 0.12 },
  // A logger collects garbage earlier as its size rises, which hides a leak from the size for a long time.
  heap: { title: 'heap MiB', unit: BYTES_PER_MIB, growthMax: 0.12 },
  buffers: { title: 'buffers MiB', unit: BYTES_PER_MIB, growthMax: 0.33 },
  files: { title: 'open files', unit: 1, growthMax: 0.2 },
  timers: { title: 'timers', unit: 1, growthMax: 0.33 },
  index: { title: 'index KiB', unit: 1024, growthMax: 0.33 },
  log: { title: 'log MiB', unit: BYTES_PER_MIB, growthMax: 0.33 },
  objects: { title: 'objects', unit: 1, growthMax: 0.33 },
};

export type Sample = Record<keyof typeof GAUGES, number>;

const NAMES = Object.keys(GAUGES) as (keyof Sample)[];

export const sampleOf = (metrics: string, objects: number): Sample => ({
  memory: valueIn(metrics, MEMORY),
  heap: valueIn(metrics, 'nodejs_heap_size_used_bytes'),
  buffers: valueIn(metrics, 'nodejs_external_memory_bytes'),
  files: valueIn(metrics, FILES),
  timers: valueIn(metrics, 'nodejs_active_resources{type="Timeout"}'),
  index: valueIn(metrics, 'distributed_logger_search_index_bytes'),
  log: valueIn(metrics, 'distributed_logger_log_size_bytes'),
  objects,
});

export const TITLES = NAMES.map((name) => GAUGES[name].title);

export const cellsOf = (sample: Sample): number[] =>
  NAMES.map((name) => Math.round(sample[name] / GAUGES[name].unit));

/** Returns a line for the report. A gauge that stays at 0 fails too, since the run has then not tested it. */
export function assertLevel(samples: readonly Sample[]): string {
  assert.ok(samples.length >= SAMPLES_MIN, `${samples.length} samples are too few`);
  // In the first third the sizes still rise: records and their objects take three tenths of the run to expire.
  const third = Math.floor(samples.length / 3);
  const growthOf = (name: keyof Sample): number => {
    const values = samples.map((sample) => sample[name]);
    return median(values.slice(-third)) / median(values.slice(-2 * third, -third)) - 1;
  };
  const text = `growth from the middle third to the last: ${NAMES.map((name) => `${name} ${Math.round(100 * growthOf(name))} %`).join(', ')}`;
  const rising = NAMES.filter((name) => !(growthOf(name) <= GAUGES[name].growthMax));
  assert.ok(rising.length === 0, `not level: ${rising.join(', ')}; ${text}`);
  return text;
}
