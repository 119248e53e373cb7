// `npm run simulate`: replays one seed or runs many.
import { parseArgs } from 'node:util';
import type { ScheduleName } from '../test/simulation/schedules.ts';
import { type RunOptions, simulate } from '../test/simulation/simulation.ts';

const USAGE = `npm run simulate -- [--seed N] [--steps N] [--seeds COUNT | --minutes N] [--schedule NAME] [--log model]
                    [--service | --packs | --bucket | --all] [--trace] [--bail]`;

const { values } = parseArgs({
  options: {
    help: { type: 'boolean', short: 'h', default: false },
    seed: { type: 'string' },
    seeds: { type: 'string', default: '1' },
    steps: { type: 'string', default: '20000' },
    minutes: { type: 'string' },
    schedule: { type: 'string' },
    log: { type: 'string', default: 'disk' },
    service: { type: 'boolean', default: false },
    bucket: { type: 'boolean', default: false },
    packs: { type: 'boolean', default: false },
    all: { type: 'boolean', default: false },
    bail: { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
  },
});
if (values.help) {
  console.log(USAGE);
  process.exit(0);
}

type Mode = Pick<RunOptions, 'log' | 'service' | 'packs' | 'bucket'>;

const SERVICE: Mode = { service: true };
const PACKS: Mode = { ...SERVICE, packs: true };
const BUCKET: Mode = { ...PACKS, bucket: true };
/** `--all` runs each seed in each of these. */
const ALL: readonly Mode[] = [{}, { log: 'model' }, SERVICE, PACKS, BUCKET];

function chosenMode(): Mode {
  if (values.bucket) return BUCKET;
  if (values.packs) return PACKS;
  return values.service ? SERVICE : { log: values.log === 'model' ? 'model' : 'disk' };
}

const modes = values.all ? ALL : [chosenMode()];
const steps = Number(values.steps);
const first = values.seed === undefined ? Math.floor(Math.random() * 2 ** 31) : Number(values.seed);
const endMs = values.minutes === undefined ? null : performance.now() + Number(values.minutes) * 60_000;
const startedMs = performance.now();
let total = 0;
let runs = 0;
let failed = 0;

const more = (): boolean =>
  endMs === null ? runs < Number(values.seeds) * modes.length : performance.now() < endMs;

while (more() && !(values.bail && failed > 0)) {
  const seed = first + Math.floor(runs / modes.length);
  const mode = modes[runs % modes.length];
  runs += 1;
  try {
    const schedule = values.schedule as ScheduleName | undefined;
    const result = await simulate({
      seed,
      schedule,
      steps,
      ...mode,
      trace: values.trace ? console.log : undefined,
    });
    total += result.steps;
    if (endMs === null) console.log(JSON.stringify(result));
  } catch (error) {
    failed += 1;
    console.error((error as Error).message);
  }
}
const seconds = (performance.now() - startedMs) / 1000;
console.log(
  `${runs} runs from seed ${first} on, ${failed} failed, ${total} steps in ${seconds.toFixed(1)} s`,
);
process.exitCode = failed > 0 ? 1 : 0;
