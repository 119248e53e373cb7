// dlog bucket export --take-over: gives a restored log the files of its original in a table.
import { existsSync } from 'node:fs';
import type { Takeover } from '../../pod-logs/export/index.ts';
import type { Stores } from '../../storage/bucket/index.ts';
import { confirm } from '../confirm.ts';
import type { CommandContext } from '../context.ts';
import { CliError } from '../failures.ts';
import { jsonLine, line } from '../output.ts';

export async function takeOver(
  context: CommandContext<{ readonly yes?: true }>,
  stores: Stores,
  source: string,
  to: string,
): Promise<void> {
  const { invocation, terminal } = context;
  const tables = await import('../../pod-logs/export/index.ts');
  const noTable = new CliError('failed', `${to} contains no table, so nothing was taken over`, {
    hint: 'check --to; a new table needs no takeover',
  });
  const isInBucket = to.startsWith('s3://');
  // `folderAt` would create it.
  if (!isInBucket && !existsSync(to)) throw noTable;
  const place = isInBucket ? stores(to) : await tables.folderAt(to);
  if (!(await tables.hasTableFiles(place))) throw noTable;
  const takeovers = await tables.planTakeovers({ stores, source, cluster: invocation.cluster, place });
  const effects = takeovers.flatMap(effectsOf);
  if (effects.length > 0) await confirm(context, { where: `the table ${to}`, effects });
  for (const takeover of takeovers) {
    await tables.takeOver(place, takeover);
    const { release, log, from } = takeover;
    terminal.out(invocation.json ? jsonLine({ release, log, from }) : line(resultOf(takeover)));
  }
}

const effectsOf = ({ release, log, added, removed }: Takeover): string[] => [
  ...removed.map(({ from, to }) => `take the files of ${from} away from ${to}`),
  ...added.flatMap(({ from }) => [
    `give ${log} of the cluster ${release} the files of ${from}, whose own exports will then fail`,
    `let the next export remove the rows that ${from} got after the restored backup`,
  ]),
];

function resultOf({ release, log, from, added, removed }: Takeover): string {
  const isChanged = added.length + removed.length > 0;
  if (from.length > 0)
    return `${release}: ${log} ${isChanged ? 'now' : 'already'} owns the files of ${from.join(' and ')}`;
  if (isChanged) return `${release}: ${log} owns its files again`;
  return `${release}: the table has no files of a log that ${log} was restored from`;
}
