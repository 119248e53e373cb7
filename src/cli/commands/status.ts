// dlog status and dlog history: who leads, who follows, and who led before.

import { setTimeout as sleep } from 'node:timers/promises';
import { LogClient } from '../../client/index.ts';
import type { BucketStatus, LeadershipEpoch, Status } from '../../common/contract/index.ts';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { example, type OptionsOf, type Parent, runs } from '../definition.ts';
import { jsonLine, line, memberTable, table } from '../output.ts';
import { Screen } from '../progress.ts';
import { firstStatus, quorumText, summaryOf } from './health.ts';

const statusCommand = (dlog: Parent) =>
  dlog
    .command('status')
    .summary('show role, leader, epoch, offsets and members')
    .description('Shows the status of one logger: the logger at --url, or any logger that responds.')
    .option(
      '-w, --watch',
      'keep showing the status until interrupted. A terminal is redrawn; otherwise each change prints a line. If the logger fails, dlog switches to another member',
    )
    .addHelpText('after', example('dlog status --watch'));

export function addStatusCommands(dlog: Parent): void {
  runs(statusCommand(dlog), { act: showStatus, roles: ['read'] });
  runs(
    dlog
      .command('history')
      .summary('show past leaders and why leadership changed')
      .description(
        'Lists the recent leaders, newest first. For each leader change, shows the reason, how long there was no leader, and how long writes were not accepted.',
      )
      .addHelpText('after', example('dlog history')),
    { act: showHistory, roles: ['read'] },
  );
}

async function showStatus(context: CommandContext<OptionsOf<typeof statusCommand>>): Promise<void> {
  const { invocation, terminal } = context;
  const { status, distanceMs } = await firstStatus(context, deadlineOf(context));
  if (invocation.options.watch) await watch(status, distanceMs, context);
  else terminal.out(invocation.json ? jsonLine(status) : statusText(status));
}

function statusText(status: Status): string {
  const { id, cluster, role, epoch, leader, offsets, obstacle, damage, format, consul, label } = status;
  const reached = `${consul.reachable ? 'answers' : 'does not answer'}${consul.error ? `: ${consul.error}` : ''}`;
  const rows = [
    ['logger', id],
    ['cluster', cluster],
    ['role', role],
    ['epoch', String(epoch)],
    ['leader', leader ? `${leader.id} at ${leader.api}` : `none${obstacle ? `: ${obstacle}` : ' known'}`],
    ['records', `${offsets.first} to ${offsets.commit} committed, end ${offsets.end}, in the default topic`],
    ['log', 'positions and lag count all topics together, and the changes to topics and groups'],
    ...(leader ? [['quorum', quorumText(status)]] : []),
    ...(damage ? [['damage', `${damage}: not repaired yet`]] : []),
    ['format', `level ${format.level}; this version reads up to ${format.max}`],
    ...(status.bucket ? [['bucket', bucketText(status.bucket)]] : []),
    ...(status.outdatedIndexBlocks
      ? [
          [
            'index',
            `${status.outdatedIndexBlocks} outdated ${status.outdatedIndexBlocks === 1 ? 'block remains' : 'blocks remain'} to be rebuilt`,
          ],
        ]
      : []),
    ['consul', reached],
    ...(label.enabled ? [['label', label.inSync ? `${label.observed}` : `out of sync: ${label.error}`]] : []),
    ...status.warnings.map(({ message, runbook }) => ['warning', `${message}. See ${runbook}`]),
    ...(status.open ?? []).map(({ what, to, allows }) => ['open', `${what}: ${to} can ${allows}`]),
  ];
  return `${table(rows)}\n${memberTable(status.members)}`;
}

function bucketText({ url, folder, backup, backupAgeMs, problem }: BucketStatus): string {
  const age = backupAgeMs
    ? `the last ${Math.ceil(backupAgeMs / 1000)} s are not saved yet`
    : 'everything is saved';
  return `${url}${folder ? `/${folder}` : ''}: ${problem ?? (backup ? age : 'no backup yet')}`;
}

const WATCH_EVERY_MS = 500;
/** Shorter than the total, so that a frozen logger leaves time to ask the others. */
const WATCH_REQUEST_TIMEOUT_MS = 1000;
const WATCH_TIMEOUT_MS = 4000;

/** Until the user ends it, redraws the status on a terminal, and otherwise prints a line for each change. */
async function watch(
  first: Status,
  distanceMs: number,
  { invocation, options, terminal }: CommandContext,
): Promise<void> {
  const { signal, progress } = terminal;
  const screen = terminal.isScreen && !invocation.json && progress ? new Screen(progress) : null;
  // If the logger fails, any other member shows what the cluster does.
  const members = first.members.flatMap(({ api }) => api ?? []);
  const client = new LogClient({
    ...options,
    requestTimeoutMs: WATCH_REQUEST_TIMEOUT_MS + distanceMs,
    target: [...[options.target ?? []].flat(), ...members],
  });
  let status: Status | null = first;
  let shown = '';
  try {
    while (!signal.aborted) {
      const summary = status === null ? 'no logger answers' : summaryOf(status);
      if (screen) screen.draw(status === null ? line(summary) : statusText(status));
      else if (summary !== shown)
        terminal.out(invocation.json ? jsonLine(status) : line(`${new Date().toISOString()} ${summary}`));
      shown = summary;
      await sleep(WATCH_EVERY_MS, undefined, { signal }).catch(() => undefined);
      const limited = AbortSignal.any([signal, deadlineSignal(WATCH_TIMEOUT_MS + 2 * distanceMs)]);
      status = await client.status({ signal: limited }).catch(() => null);
    }
  } finally {
    await client.close();
  }
}

async function showHistory(context: CommandContext): Promise<void> {
  const { client, invocation, terminal } = context;
  const epochs = await client.history({ signal: deadlineOf(context) });
  terminal.out(invocation.json ? jsonLine({ epochs }) : historyTable(epochs, Date.now()));
}

const historyTable = (epochs: readonly LeadershipEpoch[], nowMs: number): string =>
  table([
    ['EPOCH', 'LEADER', 'SINCE', 'FOR', 'REASON', 'NO LEADER', 'NO WRITES'],
    ...epochs.map(({ epoch, leader, time, reason, withoutLeaderMs, withoutWritesMs }, at) => [
      String(epoch),
      leader ?? '?',
      time === null ? '?' : new Date(time).toISOString(),
      lasting(time, at === 0 ? nowMs : (epochs[at - 1]?.time ?? null)),
      reason?.replaceAll('-', ' ') ?? '?',
      // There was no leader before.
      ...(reason === 'start' ? ['-', '-'] : [pause(withoutLeaderMs), pause(withoutWritesMs)]),
    ]),
  ]);

const pause = (ms: number | null): string => (ms === null ? '?' : `${ms} ms`);

/** The two largest units, such as `2d 3h`. */
function lasting(fromMs: number | null, toMs: number | null): string {
  if (fromMs === null || toMs === null) return '?';
  const seconds = Math.max(0, Math.round((toMs - fromMs) / 1000));
  const parts = [
    [Math.floor(seconds / 86_400), 'd'],
    [Math.floor(seconds / 3600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'm'],
    [seconds % 60, 's'],
  ] as const;
  const first = parts.findIndex(([count]) => count > 0);
  if (first === -1) return '0s';
  return parts
    .slice(first, first + 2)
    .map(([count, unit]) => `${count}${unit}`)
    .join(' ');
}
