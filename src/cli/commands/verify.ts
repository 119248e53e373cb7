// dlog load records a workload; dlog verify checks such histories, or compares the logs of the loggers.
import { randomBytes } from 'node:crypto';
import { baseUrl, wholeNumber } from '../../common/lib/option-values.ts';
import {
  fileSink,
  HistoryError,
  reportText,
  load as runLoad,
  type Sink,
  type SummaryLine,
  verifyFiles,
  verifyLive,
} from '../../tools/verify/index.ts';
import type { CommandContext, Given } from '../context.ts';
import { examples, type OptionsOf, type Parent, partitionOption, runs, topicOption } from '../definition.ts';
import { CliError } from '../failures.ts';
import { all, name } from '../option-values.ts';
import { jsonLine } from '../output.ts';

const MS_PER_SECOND = 1000;

const loadCommand = (dlog: Parent) =>
  dlog
    .command('load')
    .summary('test a cluster: write, read, and record every call for verify')
    .description(
      'Appends and reads records while you stop, disconnect or upgrade loggers, and saves every call as a line of JSON. dlog verify uses this history to find lost, duplicated and changed records. Stops after --seconds or on Ctrl-C, and then reads the whole recorded part of the log from each --read-url, or from the leader. The records stay in the log.',
    )
    .option('--history <file>', 'file for the recorded calls (default: stdout)')
    .addOption(topicOption())
    .addOption(partitionOption('0'))
    .option('--read-url <url>', 'URL of one logger to read from; repeat it for each', all(baseUrl))
    .option('--seconds <n>', 'duration (default: until interrupted)', wholeNumber(1, 7 * 24 * 3600))
    .option('--producers <n>', 'number of exactly-once producers', wholeNumber(0, 100), 2)
    .option(
      '--appenders <n>',
      'number of writers that do not use exactly-once appends and never retry',
      wholeNumber(0, 100),
      0,
    )
    .option('--groups <n>', 'number of consumer groups that read and commit', wholeNumber(0, 100))
    .option('--rate <n>', 'calls per second of each producer and appender', wholeNumber(1, 10_000), 50)
    .option('--call-timeout-ms <n>', 'timeout for each call', wholeNumber(10, 600_000), 10_000)
    .option(
      '--name <name>',
      'prefix for process names and record values; it must be unique within a log (default: random)',
      name,
    )
    .option(
      '--base <offset>',
      'first offset to read; use it to continue after a run that was killed (default: the end of the log)',
      wholeNumber(0, 999_999_999),
    )
    .option('--no-final', 'skip the final read, which must otherwise finish within --timeout')
    .addHelpText(
      'after',
      examples(
        'dlog load --seconds 60 --history history.jsonl --read-url http://127.0.0.1:8081',
        'dlog verify --others history.jsonl',
      ),
    );

const verifyCommand = (dlog: Parent) =>
  dlog
    .command('verify')
    .summary('check a recorded history, or check that all loggers have the same records')
    .description(
      'With files, checks the calls that dlog load recorded: every acknowledged record must be in the log exactly once, unchanged, at its offset. Without files, checks that the loggers have the same records. It compares the loggers given by --url, or all members if you give only one --url. Exits with 0 if the log is valid, and with 1 if it is invalid or cannot be checked.',
    )
    .argument('[file...]', 'history files from dlog load, or - for stdin')
    .option(
      '--clock-skew-ms <n>',
      'maximum difference between the clocks of the machines that recorded the files (default: 10)',
      wholeNumber(0, 24 * 3600 * 1000),
    )
    .option('--others', 'allow records from other writers, such as the producer of npm start')
    .addOption(topicOption())
    .addOption(partitionOption('all'))
    .addHelpText(
      'after',
      examples('dlog verify --url http://127.0.0.1:8081', 'dlog verify --others history.jsonl'),
    );

type LoadOptions = OptionsOf<typeof loadCommand>;
type VerifyOptions = OptionsOf<typeof verifyCommand>;

export function addVerifyCommands(dlog: Parent): void {
  runs(loadCommand(dlog), { act: load, roles: ['produce', 'read'], check: checkTarget });
  runs(verifyCommand(dlog), { act: verify, roles: ['read'], check: checkTarget });
}

const checkTarget = ({ command, global: { consul, kube } }: Given): string | null =>
  consul || kube
    ? `${command} finds the loggers by --url only, not by ${consul ? '--consul' : '--kube'}`
    : null;

async function load({ invocation, terminal }: CommandContext<LoadOptions>): Promise<void> {
  const { history, final, readUrl = [], ...wanted } = invocation.options;
  const { target = [], consul, topic, partition, ...access } = invocation.client;
  const finalTimeoutMs = final ? invocation.timeoutMs : 0;
  const options = {
    name: `load-${randomBytes(4).toString('hex')}`,
    ...(topic !== undefined && { topic }),
    base: null,
    seconds: null,
    ...wanted,
    targets: [target].flat().map(withoutSlash),
    loggers: readUrl.map(withoutSlash),
    finalTimeoutMs,
  };
  // Writes to stdout are synchronous for files and pipes, so nothing needs to be flushed.
  const sink: Sink = history
    ? fileSink(history)
    : { write: (text) => void terminal.out(text), close: () => {} };
  try {
    const summary = await runLoad(options, sink, terminal.signal, access);
    for (const line of summaryLines(summary)) terminal.note(line);
    if (invocation.json && history) terminal.out(jsonLine(summary));
  } finally {
    sink.close();
  }
}

const withoutSlash = (url: string): string => url.replace(/\/$/, '');

const seconds = (ms: number): string => `${(ms / MS_PER_SECOND).toFixed(3)} s`;

const summaryLines = ({ start, end, appends, reads, gaps }: SummaryLine): string[] => [
  `${seconds(end - start)}: appends ${appends.ok} acknowledged, ${appends.refused} refused, ${appends.unknown} unknown; reads ${reads.ok} answered, ${reads.refused} refused, ${reads.unknown} unknown`,
  ...gaps.map(
    ({ process, from, ms }) =>
      `${process}: longest time without an acknowledgement ${seconds(ms)}, from ${new Date(from).toISOString()}`,
  ),
];

/** Enough for files from several processes on one machine. */
const DEFAULT_CLOCK_SKEW_MS = 10;

const OTHERS_HINT = 'if others write to this log, add their histories or use --others';

async function verify({ invocation, options, terminal }: CommandContext<VerifyOptions>): Promise<void> {
  const { operands, client, timeoutMs } = invocation;
  const { clockSkewMs, others = false } = invocation.options;
  const report =
    operands.length > 0
      ? await verifyFiles(operands, {
          clockSkewMs: clockSkewMs ?? (operands.length > 1 ? DEFAULT_CLOCK_SKEW_MS : 0),
          others,
          input: terminal.input,
        }).catch((error: unknown) => {
          if (!(error instanceof HistoryError)) throw error;
          throw new CliError('invalid-history', error.message, { cause: error });
        })
      : await verifyLive({
          ...client,
          loggers: [client.target ?? []].flat(),
          ...(options.onRetry && { onRetry: options.onRetry }),
          timeoutMs,
          signal: terminal.signal,
        });
  terminal.out(invocation.json ? jsonLine(report) : reportText(report));
  if (report.verdict !== 'valid')
    throw new CliError('log-not-valid', `the log is not proven valid: ${report.verdict}`, {
      ...(Object.keys(report.counts).join() === 'phantom' && { hint: OTHERS_HINT }),
    });
}
