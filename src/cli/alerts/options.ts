// The options with which dlog trouble sends its rows to Alertmanager (docs/reference/alerts.md).
import { type Command, Option, type OptionValues } from '@commander-js/extra-typings';
import { InvalidArgumentError } from 'commander';
import { TROUBLE_KINDS, type TroubleRow } from '../../contract/trouble.ts';
import { type HostPort, parseHostPort } from '../../lib/addresses.ts';
import { baseUrl } from '../../lib/option-values.ts';
import type { MatchOptions } from '../commands/matching.ts';
import type { Given } from '../context.ts';
import { all, listOf } from '../option-values.ts';

export const ALERTS_PER_SEVERITY = 500;
const ALERTMANAGERS_MAX = 16;

function urlWithoutPassword(text: string): string {
  const url = new URL(baseUrl(text));
  if (url.username === '' && url.password === '') return url.href.replace(/\/+$/, '');
  throw new InvalidArgumentError('Expected a URL without a user name or password.');
}

function kind(text: string): TroubleRow['kind'] {
  const found = TROUBLE_KINDS.find((one) => one === text);
  if (found !== undefined) return found;
  throw new InvalidArgumentError(`Expected one of ${TROUBLE_KINDS.join(', ')}.`);
}

/** Without a host, it means all addresses. */
function listenAddress(text: string): HostPort {
  const hasHost = !text.startsWith(':');
  const address = parseHostPort(hasHost ? text : `any${text}`);
  if (address !== null) return hasHost ? address : { ...address, host: '' };
  throw new InvalidArgumentError('Expected host:port or :port, such as 127.0.0.1:8081.');
}

function senderName(text: string): string {
  if (/^[\x20-\x7e]{1,400}$/.test(text)) return text;
  throw new InvalidArgumentError('Expected up to 400 printable ASCII characters.');
}

export const withAlertOptions = <Values extends unknown[], Options extends OptionValues>(
  command: Command<Values, Options>,
) =>
  command
    .addOption(
      new Option(
        '--alertmanager <url>',
        'keep running, and send the ongoing problems to this Prometheus Alertmanager every 30 s; repeat it for each replica. The options below need this option',
      )
        .argParser(all(urlWithoutPassword))
        .conflicts(['since', 'until']),
    )
    .option(
      '--kind <kind>',
      `alert only on this kind of problem: ${TROUBLE_KINDS.join(', ')}; repeatable (default: all kinds)`,
      listOf(kind),
    )
    .option('--omit-cause', 'leave the cause, which is log text, out of the alerts')
    .option(
      '--external-url <url>',
      'address of the web UI for the links in alerts (default: links that you open with dlog page)',
      urlWithoutPassword,
    )
    .option(
      '--sender <name>',
      'name by which this sender finds its own alerts after a restart; it must be unique among the senders of an Alertmanager (default: a hash of the address of the loggers and the selection)',
      senderName,
    )
    .option(
      '--metrics-address <host:port>',
      'serve /metrics, /livez and /readyz at this address; :port means all addresses',
      listenAddress,
    )
    .option('--alertmanager-ca-file <file>', 'PEM file with the CA certificates to trust for Alertmanager')
    .addOption(
      new Option('--alertmanager-token-file <file>', 'file with a bearer token for Alertmanager').conflicts([
        'alertmanagerUsernameFile',
        'alertmanagerPasswordFile',
      ]),
    )
    .option('--alertmanager-username-file <file>', 'file with the user name for basic authentication')
    .option('--alertmanager-password-file <file>', 'file with the password for basic authentication');

export type AlertOptions = MatchOptions &
  ReturnType<ReturnType<typeof withAlertOptions<[], { limit?: number }>>['opts']>;

const DEPENDENT = /^(?:kind|omitCause|externalUrl|sender|metricsAddress|alertmanager\w+)$/;

export function checkAlertOptions({ options }: Given<AlertOptions>): string | null {
  const { alertmanager, alertmanagerUsernameFile, alertmanagerPasswordFile } = options;
  if (alertmanager === undefined) {
    const name = Object.keys(options).find((one) => DEPENDENT.test(one));
    const flag = name?.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    return flag === undefined ? null : `--${flag} needs --alertmanager`;
  }
  if (alertmanager.length > ALERTMANAGERS_MAX) return `--alertmanager takes up to ${ALERTMANAGERS_MAX} URLs`;
  if ((alertmanagerUsernameFile === undefined) !== (alertmanagerPasswordFile === undefined))
    return 'basic authentication needs both --alertmanager-username-file and --alertmanager-password-file';
  return null;
}
