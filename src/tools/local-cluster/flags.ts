// The command line of `npm start` and `dlog start`. Commander parses it and generates the help.
import { Command, InvalidArgumentError, Option } from 'commander';
import { baseUrl, notEmpty, wholeNumber } from '../../common/lib/option-values.ts';

export interface StackFlags {
  readonly nodes: number;
  /** 0 for free ports. */
  readonly basePort: number;
  /** Messages per second; 0 for no producer. */
  readonly rate: number;
  /** Null for a temporary directory, which is removed at the end. */
  readonly data: string | null;
  /** Base URLs of a running Consul, or null to start one. */
  readonly consul: readonly string[] | null;
  readonly demo?: true;
  readonly json?: true;
  readonly verbose?: true;
}

const MAX_NODES = 7;
/** The highest ports are those for Kafka's protocol, 1011 above the loggers' API ports. */
const MAX_BASE_PORT = 65_535 - 1_011 - MAX_NODES;
const MAX_RATE = 10_000;
const HELP_COLUMNS = 100;

function rateOf(text: string): number {
  if (/^\d+(\.\d+)?$/.test(text) && Number(text) <= MAX_RATE) return Number(text);
  throw new InvalidArgumentError(`Expected a number from 0 to ${MAX_RATE}.`);
}

/** As with Consul's own tools, an address without a scheme is http://. */
const consulUrlOf = (text: string): string =>
  baseUrl(text.includes('://') ? text : `http://${text}`).replace(/\/$/, '');

/** A new one for each parse: commander stores the parsed values in it. */
export const defineFlags = (): Command =>
  new Command('npm start')
    .usage('-- [flags]\n       dlog start [flags]')
    .description(
      `Runs Consul, loggers and a producer as processes on this machine, and shows their activity.

While it runs, press k to kill the leader, t to transfer leadership, p to freeze or resume the
leader, q to quit, or ? to list these keys.`,
    )
    .configureHelp({ helpWidth: HELP_COLUMNS })
    .option('--nodes <n>', 'number of loggers, 1 to 7', wholeNumber(1, MAX_NODES), 3)
    .option(
      '--base-port <port>',
      "API port of the first logger, or 0 for free ports. The other loggers use the following ports. Other ports are offsets from this port: +100 for the producer's probes, +419 for Consul (8500), +1000 for replication and +1011 for Kafka clients (9092)",
      wholeNumber(0, MAX_BASE_PORT),
      8081,
    )
    .option('--rate <n>', 'messages that the producer sends per second, or 0 for no producer', rateOf, 1)
    .addOption(
      new Option('--data <dir>', "keep the logs and Consul's data in this directory")
        .argParser(notEmpty)
        .default(null, 'a temporary directory'),
    )
    .addOption(
      new Option(
        '--consul <urls>',
        'use a running Consul at these comma-separated URLs, such as http://127.0.0.1:8500',
      )
        .argParser((text) => text.split(',').map((url) => consulUrlOf(url.trim())))
        .default(null, 'start a new Consul'),
    )
    .option('--demo', 'keep writing the pod logs of a sample shop to the topic pods')
    .option('--json', 'print events as JSON, one per line')
    .option('--verbose', 'also show all other log lines of the processes')
    .helpOption('-h, --help', 'show this help');
