// Turns the command line and the environment into an Invocation: what to run, and how to reach the loggers. Commander parses
// (command-line.ts); here is what depends on several options, on variables or on files.

import { readFileSync } from 'node:fs';
import { CommanderError } from '@commander-js/extra-typings';
import { loggerSettings } from '../common/config.ts';
import { messageOf } from '../common/errors.ts';
import { isBaseUrl } from '../common/lib/option-values.ts';
import { TOPIC_NAME, withoutUserInfo } from '../common/lib/text.ts';
import { VERSION } from '../common/version.ts';
import { commandsOf, defineCommands, nameOf } from './command-line.ts';
import { AFTER_CONTEXT_ADVICE } from './commands/search.ts';
import type { Behaviour, Invocation } from './context.ts';
import { behaviourOf, type Parent } from './definition.ts';
import { CliError } from './failures.ts';
import type { GlobalOptions } from './global-options.ts';
import type { KubeOptions } from './kube/index.ts';
import { withKubectlSpellings } from './kubectl-flags.ts';
import { release as validRelease } from './option-values.ts';
import { jsonLine } from './output.ts';
import { commandFirst } from './word-order.ts';

export class UsageError extends CliError {
  override readonly name = 'UsageError';

  /** `command` is the one whose help explains more; null for dlog itself. */
  constructor(message: string, command: string | null, suggestion = '') {
    const help = `see dlog ${command === null ? '' : `${command} `}--help`;
    super('usage', message, { hint: suggestion === '' ? help : `${suggestion} Or ${help}` });
  }
}

/** Help or version: nothing to run. */
export interface Information {
  readonly text: string;
}

const GLOBAL_OPTIONS = '\nFor --url, --kube, --json and the other global options, see dlog --help';

/** For the flags that a command lacks. */
const ADVICE: Readonly<Record<string, string>> = {
  search: 'To exclude a term, write NOT in place of -.',
  logs: 'Timestamps, pod names and all containers are shown by default. Use --since instead of --since-time, --plain or --json instead of --output, --context instead of --as, and dlog search --format instead of --template. For the lines around a match, use dlog search -C.',
};

type Environment = Readonly<Record<string, string | undefined>>;

/** Throws UsageError. `isPlugin`: dlog runs as `kubectl dlog`. */
export function parseArguments(
  args: readonly string[],
  environment: Environment,
  isPlugin = false,
): Invocation | Information {
  const dlog = defineCommands();
  let text = '';
  let parsed: Parent = dlog;
  const write = (part: string): void => {
    text += part;
  };
  for (const command of [dlog, ...commandsOf(dlog)]) {
    command.configureOutput({ writeOut: write, writeErr: write, outputError: () => {} });
    command.exitOverride((end) => {
      throw isInformation(end) ? end : usageErrorOf(end, command);
    });
    if (command !== dlog) command.addHelpText('after', GLOBAL_OPTIONS);
    if (behaviourOf(command) !== undefined)
      command.action(() => {
        parsed = command;
      });
  }
  try {
    const words = commandFirst(withLast(args, dlog), dlog);
    dlog.parse(withKubectlSpellings(isPlugin ? asPlugin(words, dlog) : words, dlog), { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    const asJson = error.code === 'commander.version' && args.includes('--json');
    return { text: asJson ? jsonLine({ version: VERSION }) : text };
  }
  const afterC = args.find((_, at) => args[at - 1] === '-c');
  return { ...invocationOf(parsed, dlog.opts(), environment), afterC };
}

/** `kubectl dlog` implies --kube, and without a command it is dlog logs. */
function asPlugin(words: readonly string[], dlog: Parent): readonly string[] {
  const hasCommand = words[0] === 'help' || dlog.commands.some((each) => each.name() === words[0]);
  const hasUrl = words.some((word) => /^--(url|consul)\b/.test(word));
  return [...(hasUrl ? [] : ['--kube']), ...(hasCommand ? [] : ['logs']), ...words];
}

/** `dlog tail -n 20` is about records, as with the tail of Unix. For other commands, and with a name, -n is the namespace. */
function withLast(args: readonly string[], dlog: Parent): readonly string[] {
  const words = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
  const command = words.findIndex((word) =>
    dlog.commands.some((each) => each.name() === word && takes(each, '--last')),
  );
  return args.map((word, at) => {
    if (command === -1 || at < command || at >= words.length) return word;
    if (word === '-n' && /^\d+$/.test(args[at + 1] ?? '')) return '--last';
    return word.replace(/^-n(?=\d+$)/, '--last=');
  });
}

const takes = ({ options }: Parent, flag: string): boolean => options.some(({ long }) => long === flag);

/** Without a command, commander shows the help and reports failure. */
const isInformation = ({ code, exitCode }: CommanderError): boolean =>
  exitCode === 0 || code === 'commander.help';

/** Commander's messages are `error: …`, and may have a suggestion on a second line. */
function usageErrorOf({ code, message }: CommanderError, command: Parent): UsageError {
  // `dlog members ad`: commander takes `ad` for an argument, because `members` is a command too.
  if (code === 'commander.excessArguments' && command.commands.length > 0) {
    const names = command.commands.map((each) => each.name()).join(' or ');
    return new UsageError(`unknown command '${command.args[0]}': expected ${names}`, nameOf(command));
  }
  // Other tools take the topic as an argument.
  const [word = ''] = command.args.slice(command.registeredArguments.length);
  if (code === 'commander.excessArguments' && TOPIC_NAME.test(word) && takes(command, '--topic'))
    return new UsageError(
      `unexpected argument '${word}'`,
      nameOf(command),
      `For a topic, write --topic ${word}.`,
    );
  const [problem = '', suggestion = ''] = message.replace(/^error: /, '').split(/\n(?=\(Did you mean .*\)$)/);
  if (code === 'commander.optionMissingArgument' && problem.includes('--after-context'))
    return new UsageError(problem, nameOf(command), AFTER_CONTEXT_ADVICE);
  const lacksFlag = (command.name() === 'logs' ? /^unknown option/ : /^unknown option '-[^-]/).test(problem);
  const advice = (lacksFlag && ADVICE[command.name()]) || suggestion.replace(/^\(|\)$/g, '');
  return new UsageError(withoutUserInfo(problem), nameOf(command), advice);
}

function invocationOf(parsed: Parent, typed: GlobalOptions, environment: Environment): Invocation {
  const command = nameOf(parsed) as string;
  const behaviour = behaviourOf(parsed) as Behaviour;
  const hasUrl = typed.url || typed.consul || URL_VARIABLES.some((name) => environment[name]);
  const { selector, ...others } = typed;
  const given: GlobalOptions = behaviour.followsKubectl
    ? { ...others, ...(!hasUrl && { kube: true }) }
    : typed;
  const options = parsed.opts();
  const operands = parsed.args;
  const problem =
    behaviour.check?.({ command, operands, options, global: given }) ??
    conflictIn(parsed, given) ??
    (given.json && Array.isArray(options.format) ? `${command} takes --format or --json, not both` : null);
  if (problem !== null) throw new UsageError(problem, command);
  try {
    const access = tokenOf(given, environment);
    const namesLoggers = given.url || given.consul || given.kube || environment.DLOG_URL;
    const asksForKube = typed.kube || typed.kubeconfig || typed.context || typed.release;
    const namesToken = given.token !== undefined || access.token;
    const targets = targetsOf(given, environment);
    const { partition } = options;
    // Searches take a list, and pass several topics or a pattern themselves.
    const [topic, other] = [options.topic].flat();
    return {
      command,
      behaviour,
      operands,
      values: parsed.processedArgs,
      options,
      global: given,
      client: {
        ...targets,
        ...access,
        ...(typeof topic === 'string' && other === undefined && TOPIC_NAME.test(topic) && { topic }),
        ...(typeof partition === 'number' && { partition }),
        ...(given.caFile === undefined
          ? caOf('DLOG_CA_FILE', environment.DLOG_CA_FILE)
          : caOf('--ca-file', given.caFile)),
      },
      secretFiles: {
        token: tokenFileOf(given, environment),
        ca: (given.caFile ?? environment.DLOG_CA_FILE) || undefined,
      },
      local: given.kube || targets.target || targets.consul ? [] : LOCAL_URLS,
      ...(given.kube && !asksForKube && { withoutKubeconfig: LOCAL_URLS }),
      tokensDir: (!namesLoggers && !namesToken && environment.DLOG_API_TOKENS_DIR) || null,
      kube: given.kube ? kubeOptionsOf(given, behaviour, environment) : null,
      podNamespaces: behaviour.searches ? [...new Set(given.namespace)] : [],
      podSelector: behaviour.followsKubectl && selector,
      cluster: given.cluster,
      json: given.json === true,
      timeoutMs: given.timeout,
      isTimeoutGiven: parsed.getOptionValueSourceWithGlobals('timeout') !== 'default',
    };
  } catch (error) {
    throw new UsageError(messageOf(error), command);
  }
}

function kubeOptionsOf(given: GlobalOptions, behaviour: Behaviour, environment: Environment): KubeOptions {
  const { searches, followsKubectl } = behaviour;
  const selected = given.release ?? defaultRelease(given, behaviour, environment);
  const [release, ofRelease] = selected?.split('/').reverse() ?? [];
  const namesOne = !followsKubectl && !(searches && new Set(given.namespace).size > 1);
  return {
    ...given,
    release,
    namespace: ofRelease ?? (namesOne ? given.namespace?.at(-1) : undefined),
    mayNamePods: searches && ofRelease === undefined,
    prefersTrusted: followsKubectl,
    namesNamespace: ofRelease !== undefined || (!searches && given.namespace !== undefined),
  };
}

/** $DLOG_RELEASE, unless an option selects other loggers. In a search, -n selects pod logs instead. */
function defaultRelease(
  { selector, namespace }: GlobalOptions,
  { searches }: Behaviour,
  { DLOG_RELEASE: release }: Environment,
): string | undefined {
  if (!release || selector !== undefined) return undefined;
  const named = searches ? undefined : namespace?.at(-1);
  if (named !== undefined && release.includes('/') && !release.startsWith(`${named}/`)) return undefined;
  try {
    return validRelease(release);
  } catch (error) {
    throw new Error(`DLOG_RELEASE is ${JSON.stringify(release)}. ${messageOf(error)}`);
  }
}

/** Conflicts that commander cannot express. */
function conflictIn(command: Parent, given: GlobalOptions): string | null {
  const { consul, kube } = given;
  // In a search, only NAMESPACE/NAME can name the loggers' namespace.
  if (given.selector && given.release?.includes('/') === false)
    return "option '-l, --selector <labels>' cannot be used with option '--release <name>'";
  if (kube) return null;
  if (given.cluster !== undefined && !consul && !behaviourOf(command)?.choosesCluster)
    return '--cluster needs --consul';
  if (given.namespace !== undefined && !behaviourOf(command)?.searches)
    return takes(command, '--last')
      ? '-n takes a number of records or, with --kube, a namespace'
      : '--namespace needs --kube';
  const detail = (['kubeconfig', 'context', 'release', 'selector'] as const).find((each) => given[each]);
  return detail === undefined ? null : `--${detail} needs --kube`;
}

/** dlog's own variable, then those of the logger and of the producer, because dlog also runs in their containers. */
const URL_VARIABLES = ['DLOG_URL', 'DLOG_API_URL', 'DLOG_TARGET'] as const;

/** The default port of a logger, and those of the three loggers of `npm start` and compose.yaml, of which one may be down. */
const LOCAL_URLS = [loggerSettings.apiPort.fallback, 8081, 8082, 8083].map(
  (port) => `http://127.0.0.1:${port}`,
);

/** Empty if nothing names the loggers. `--consul` replaces the URLs of the environment, but not `--url`. */
function targetsOf(
  { url, consul, cluster, kube }: GlobalOptions,
  environment: Environment,
): Invocation['client'] {
  if (kube) return {};
  if (consul) {
    const access = consulAccessOf(environment);
    return { ...(url && { target: url }), consul: { urls: consul, ...(cluster && { cluster }), ...access } };
  }
  if (url) return { target: url };
  const variable = URL_VARIABLES.find((name) => environment[name]);
  if (variable === undefined) {
    const { DLOG_API_TLS_CERT_FILE: certificate, DLOG_API_PORT: port } = environment;
    if (!certificate && !port) return {};
    const scheme = certificate ? 'https' : 'http';
    return { target: [`${scheme}://127.0.0.1:${port || loggerSettings.apiPort.fallback}`] };
  }
  const given = environment[variable] ?? '';
  const target = given.split(',').map((part) => part.trim());
  if (target.every(isBaseUrl)) return { target };
  throw new Error(
    `${variable} is ${JSON.stringify(given)}: expected http:// or https:// URLs, separated by commas`,
  );
}

function consulAccessOf(environment: Environment): { token?: string; ca?: string } {
  const { DLOG_CONSUL_TOKEN_FILE: file, DLOG_CONSUL_CA_FILE: caFile } = environment;
  const token = file
    ? tokenIn('DLOG_CONSUL_TOKEN_FILE', file)
    : printable('DLOG_CONSUL_TOKEN', environment.DLOG_CONSUL_TOKEN ?? '');
  return { ...(token && { token }), ...caOf('DLOG_CONSUL_CA_FILE', caFile) };
}

function tokenOf({ token, tokenFile }: GlobalOptions, environment: Environment): { token?: string } {
  if (tokenFile !== undefined) return { token: tokenIn('--token-file', tokenFile) };
  // `--token ''` means none.
  if (token !== undefined) return token ? { token: printable('--token', token) } : {};
  const { DLOG_TOKEN: variable, DLOG_TOKEN_FILE: file } = environment;
  if (variable) return { token: printable('DLOG_TOKEN', variable) };
  return file ? { token: tokenIn('DLOG_TOKEN_FILE', file) } : {};
}

const tokenFileOf = ({ token, tokenFile }: GlobalOptions, environment: Environment): string | undefined =>
  tokenFile ?? ((token === undefined && !environment.DLOG_TOKEN && environment.DLOG_TOKEN_FILE) || undefined);

const tokenIn = (source: string, file: string): string => printable(source, textIn(source, file));

/** Other characters are not allowed in a header field, so every request would fail. The message does not show the token. */
function printable(source: string, token: string): string {
  if (/^[\x21-\x7e]*$/.test(token)) return token;
  throw new Error(`${source} contains a character that is not allowed in a token`);
}

function caOf(source: string, file: string | undefined): { ca?: string } {
  if (!file) return {};
  const ca = textIn(source, file);
  if (ca.includes('-----BEGIN CERTIFICATE-----')) return { ca };
  throw new Error(`${source}: ${file} contains no PEM certificate`);
}

function textIn(source: string, file: string): string {
  try {
    return readFileSync(file, 'utf8').trim();
  } catch (error) {
    throw new Error(`${source}: ${messageOf(error)}`);
  }
}
