// The steady soak's samples, and the check that they level off.
import assert from 'node:assert/strict';
import { RESERVE_BYTES } from '../../../src/common/limits.ts';
import { median } from '../../bench/numbers.ts';
import { BYTES_PER_MIB, FILES, MEMORY, valueIn } from '../gauges.ts';

const SAMPLES_MIN = 15;
/** With a bucket, the log frees space when three quarters of its room are used. */
const FULL_SHARE_MIN = 0.6;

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
  volume: { title: 'volume %', unit: 0.01, growthMax: 0.33 },
  objects: { title: 'objects', unit: 1, growthMax: 0.33 },
};

export type Sample = Record<keyof typeof GAUGES, number>;

const NAMES = Object.keys(GAUGES) as (keyof Sample)[];

/** Of the volume without the log's reserve, which is a large part of a small one. */
function usedShare(metrics: string): number {
  const sizeBytes = valueIn(metrics, 'distributed_logger_log_disk_size_bytes');
  return (
    (sizeBytes - valueIn(metrics, 'distributed_logger_log_disk_free_bytes')) / (sizeBytes - RESERVE_BYTES)
  );
}

export const sampleOf = (metrics: string, objects: number): Sample => ({
  memory: valueIn(metrics, MEMORY),
  heap: valueIn(metrics, 'nodejs_heap_size_used_bytes'),
  buffers: valueIn(metrics, 'nodejs_external_memory_bytes'),
  files: valueIn(metrics, FILES),
  timers: valueIn(metrics, 'nodejs_active_resources{type="Timeout"}'),
  index: valueIn(metrics, 'distributed_logger_search_index_bytes'),
  log: valueIn(metrics, 'distributed_logger_log_size_bytes'),
  volume: usedShare(metrics),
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

/** Returns a line for the report. */
export function assertFull(samples: readonly Sample[]): string {
  const shares = samples.slice(Math.floor(samples.length / 3)).map(({ volume }) => volume);
  const text = `after the first third, the volume was ${Math.round(100 * Math.min(...shares))} to ${Math.round(100 * Math.max(...shares))} % full`;
  assert.ok(median(shares) >= FULL_SHARE_MIN, `the load has not filled the volume: ${text}`);
  return text;
}
