// What two settings save of a full log's writes: the collectors' flush interval, and a larger volume for the same budget.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { textName } from '../pods/workload.ts';
import type { Report } from '../reports.ts';
import { built } from '../rig.ts';
import type { Setting } from './cluster.ts';
import { makeSamples } from './samples.ts';
import { writtenShares } from './scaled.ts';

const BUDGET_MIB = 64;
/** The first has the chart's defaults. A larger volume takes more text to turn over. */
const CASES = [
  { flushSeconds: 1, budgets: 2, turnMegabytes: 40 },
  { flushSeconds: 2, budgets: 2, turnMegabytes: 50 },
  { flushSeconds: 2, budgets: 3, turnMegabytes: 80 },
];

async function measured(setting: Omit<Setting, 'volumeBytes'>, { flushSeconds, budgets, turnMegabytes }) {
  const budgetBytes = BUDGET_MIB * 2 ** 20;
  const sizes = {
    budgetBytes,
    volumeBytes: budgets * budgetBytes,
    pollMs: 1000 * flushSeconds,
    turnMegabytes,
  };
  const result = { flushSeconds, budgets, ...(await writtenShares(setting, built(), sizes)) };
  setting.log(JSON.stringify(result));
  return result;
}

export async function writes(options: Pick<Setting, 'logs' | 'log'>) {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-samples-`);
  const samples = await makeSamples(directory.path, options.logs);
  // Only bytes are counted, so the cases may run side by side.
  const cases = await Promise.all(CASES.map((one) => measured({ ...options, samples }, one)));
  return { text: textName(options), cases };
}

export const writesReport = ({ text, cases }: Awaited<ReturnType<typeof writes>>): Report => ({
  title: 'The writes of a full log',
  rows: cases.map(({ flushSeconds, budgets, logged, written }) => ({
    'flush interval, s': flushSeconds,
    'volume ÷ budget': budgets,
    'the log gets ÷ text': logged,
    '÷ the first row': logged / cases[0].logged,
    'the disk gets ÷ text': written,
  })),
  method: `One logger with a budget of ${BUDGET_MIB} MiB takes ${text} in the requests that four nodes make of 10 GB a day, but faster. Each follower would receive what the log gets.`,
});
