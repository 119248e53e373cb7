// What two settings save of a full log's writes: the collectors' flush interval, and a larger volume for the same budget.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { textName } from '../pods/workload.ts';
import type { Report } from '../reports.ts';
import { built } from '../rig.ts';
import type { Setting } from './cluster.ts';
import { makeSamples } from './samples.ts';
import { writtenShares } from './scaled.ts';

const BUDGET_MIB = 32;
/** The first has the chart's defaults. A larger volume takes more text to turn over. */
const CASES = [
  { flushSeconds: 1, budgets: 2, turnMegabytes: 20 },
  { flushSeconds: 2, budgets: 2, turnMegabytes: 25 },
  { flushSeconds: 2, budgets: 3, turnMegabytes: 60 },
];

export async function writesOn(setting: Omit<Setting, 'volumeBytes'>) {
  const budgetBytes = BUDGET_MIB * 2 ** 20;
  const cases = [];
  for (const { flushSeconds, budgets, turnMegabytes } of CASES) {
    const sizes = {
      budgetBytes,
      volumeBytes: budgets * budgetBytes,
      pollMs: 1000 * flushSeconds,
      turnMegabytes,
    };
    cases.push({ flushSeconds, budgets, ...(await writtenShares(setting, built(), sizes)) });
    setting.log(JSON.stringify(cases.at(-1)));
  }
  return cases;
}

export async function writes(options: Pick<Setting, 'logs' | 'log'>) {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-samples-`);
  const samples = await makeSamples(directory.path, options.logs);
  return { text: textName(options), cases: await writesOn({ ...options, samples }) };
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
