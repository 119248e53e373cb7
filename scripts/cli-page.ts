// Renders docs/reference/cli.md from the command definitions, exit codes and hints of dlog.
import { Command, Help } from '@commander-js/extra-typings';
import { commandsOf, defineCommands, nameOf } from '../src/cli/command-line.ts';
import { withMatchOptions } from '../src/cli/commands/matching.ts';
import { yesOption } from '../src/cli/confirm.ts';
import { example, examples, type Parent } from '../src/cli/definition.ts';
import { EXIT_CODES, HINTS } from '../src/cli/failures.ts';
import { ERRORS } from '../src/errors.ts';

/** Details that are too long for the help. */
const MORE: Readonly<Record<string, string>> = {
  produce: 'The command stops at the first record that is rejected.',
  logs: `The command also accepts \`rs/NAME\`, but not a Service. \`--previous\` needs the chart's collector, and covers up to 25 containers.
\`--tail\` accepts up to 100,000 lines. \`-l\` matches the labels that a pod had when it wrote the line, and does not see labels with an empty value.
New lines are printed as they arrive, so lines from different nodes may be a few seconds out of order.
A global install of the package includes the plugin \`kubectl-dlog\`. On Windows, write \`kubectl dlog logs\`.

| subject | behaviour |
| --- | --- |
| \`--tail N\` | Kubernetes Events since the first of the N lines are shown too, limited to the newest N, or to 20 if N is less than 20. |
| repeated Events | Repeats of an Event are shown as one row that ends with a count such as \`(12 times)\`, until the container prints a line. With \`-f\`, a repeat is shown every five minutes. \`--json\` prints every Event, except with \`--tail\`, where a row has the field \`repeats\`. |
| a query for Events | If the query uses \`stream:event\`, \`exit_code\`, \`restart_count\` or \`_cause\`, Events are counted and printed like log lines. \`--plain\` also prints Events for a query on \`reason\` or \`object\`, unless a container's line matches too. |
| no kubeconfig | dlog connects to a logger on this machine, such as one started by \`npm start\`, unless a flag asks for Kubernetes. |
| a name without a kind | The name selects the pod or workload with exactly that name. A hint lists other pods whose names contain it. |
| \`-i\`, \`-e\`, \`-E\`, \`--exclude-pod\` | These flags take RE2 regular expressions, as in stern. dlog applies \`-i\` and \`-e\` on the client, to each line or whole stack trace, so a query is faster than these flags. |
| flags that are accepted but have no effect | \`-t\`, \`--timestamps\`, \`--prefix\`, \`--all-containers\`, \`--all-pods\`, \`--init-containers\`, \`--ephemeral-containers\`, \`--ignore-errors\`, \`--max-log-requests\` and \`--no-follow\`. Spellings such as \`-l=app=web\` and \`--prefix=true\` are accepted too. |
| a progress bar in a log line | dlog shows only the last state of the bar. All states are kept with \`--json\`, and with \`--plain\` when the output is a pipe. |
| a slow Kubernetes authorizer | dlog waits up to half of \`--timeout\` for [namespaces whose access check is pending](search.md#missing-topics), and then reports that the output is incomplete. |
| a node's clock is set back | Later lines can appear before earlier lines. \`dlog search --oldest-first\` shows the lines in the order in which they were stored. |`,
  bench: `The latency of a record includes the time that it waits behind the other \`--in-flight\` records.`,
};

function helpOf(command: Parent): string {
  let text = '';
  command
    .configureOutput({
      writeOut: (part) => {
        text += part;
      },
    })
    .outputHelp();
  return text;
}

/** Has only the argument and the options that the commands with a query share. */
const queryCommand = withMatchOptions(new Command('dlog COMMAND')).helpOption(false);
const queryTexts = [...queryCommand.registeredArguments, ...queryCommand.options].map(
  ({ description }) => description,
);
const isOwn = ({ description }: { readonly description: string }): boolean =>
  !queryTexts.includes(description);

/** True only if the command shares all of them. Any other command keeps its whole help. */
const takesQuery = ({ registeredArguments, options }: Parent): boolean =>
  [...registeredArguments, ...options].filter((one) => !isOwn(one)).length === queryTexts.length;

const YES = yesOption().description;
const confirms = ({ options }: Parent): boolean => options.some(({ description }) => description === YES);

/** Per command, not counting later examples that have a comment. The help has all of them. */
const EXAMPLES_MAX = 2;
/** An argument with so few words, such as "the topic", says no more than the usage and the description. */
const OBVIOUS_WORDS_MAX = 4;

/** An example that has only the command and plain names repeats the usage. */
function fewerExamples(text: string): string {
  const [help = '', list = ''] = text.split(/\nExamples?:\n/);
  const kept = list
    .split('\n')
    .filter((line) => !/^(\s+[a-z][a-z\d-]*)*( --kube)?$/.test(line))
    .filter((line, at) => at < EXAMPLES_MAX || line.includes('  # '));
  return kept.length === 0
    ? help
    : `${help}${kept.length === 1 ? example(kept[0]?.trim() ?? '') : examples(...kept.map((line) => line.trim()))}\n`;
}

/** The help of a command without what the page has elsewhere: the global options, the query options, --yes and the subcommands. */
function shortHelpOf(command: Parent): string {
  const whole = new Help();
  const isShown = takesQuery(command) ? isOwn : () => true;
  const isObvious = ({ description }: { readonly description: string }): boolean =>
    description.split(' ').length <= OBVIOUS_WORDS_MAX;
  command.helpOption(false).configureHelp({
    ...command.configureHelp(),
    commandDescription: (of) => of.description().replace(' On a terminal, dlog asks for confirmation.', ''),
    visibleArguments: (of) =>
      of.registeredArguments.every(isObvious) ? [] : whole.visibleArguments(of).filter(isShown),
    visibleOptions: (of) => whole.visibleOptions(of).filter((one) => isShown(one) && one.description !== YES),
    // Without a description, only this list says what the command is for.
    visibleCommands: (of) => (of.description() === '' ? whole.visibleCommands(of) : []),
  });
  const help = fewerExamples(helpOf(command));
  // Without arguments, the usage only repeats the heading.
  return command.registeredArguments.length === 0 ? help.replace(/^Usage: .*\n\n/, '') : help;
}

function section(command: Parent): string {
  const name = nameOf(command) ?? '';
  const after = [
    takesQuery(command) ? 'Also takes the [query options](#query-options).' : undefined,
    confirms(command) ? 'Needs [confirmation or `--yes`](#commands-that-cannot-be-undone).' : undefined,
    MORE[name],
  ].filter((text) => text !== undefined);
  const help = shortHelpOf(command);
  // Help that is one paragraph has no columns to keep.
  const body = /\n\n|^Commands:/.test(help) ? `\`\`\`\n${help}\`\`\`\n` : help;
  return `### dlog ${name}\n\n${body}${after.map((text) => `\n${text}\n`).join('')}`;
}

/** The groups of `dlog --help`, with a link to each command. */
function commandRows({ commands }: Parent): string {
  return [...Map.groupBy(commands, (command) => command.helpGroup())]
    .map(([task, group]) => {
      const links = group.map((command) => `[${command.name()}](#dlog-${command.name()})`);
      return `| ${task.replace(/:$/, '')} | ${links.join(', ')} |`;
    })
    .join('\n');
}

const globalOptions = (dlog: Parent): string =>
  /^Global options:\n(.*?\n)\n/ms.exec(helpOf(dlog))?.[1]?.replace(/^ {2}/gm, '') ?? '';

function queryOptions(dlog: Parent): string {
  const names = commandsOf(dlog)
    .filter(takesQuery)
    .map((command) => `\`${nameOf(command)}\``);
  const help = helpOf(queryCommand.configureHelp(dlog.configureHelp()));
  return `The commands ${new Intl.ListFormat('en-GB').format(names)} share these options. [Search](search.md#queries) describes the query syntax.\n\n\`\`\`\n${help}\`\`\``;
}

const exitRows = Object.values(EXIT_CODES)
  .map(({ number, meaning, next }) => `| ${number} | ${meaning} | ${next} |`)
  .join('\n');
/** Codes of the loggers have a page of their own. */
const ownCodes = Object.keys(HINTS)
  .filter((code) => !(code in ERRORS))
  .map((code) => `\`${code}\``)
  .join(', ');

export function renderCli(): string {
  const dlog = defineCommands();
  return `# dlog, the command line

[Install dlog](start.md#install) and run it as \`dlog COMMAND\`, or run it [in a logger pod](#in-a-pod). Inside this
repository, \`npx dlog COMMAND\` works too, but anywhere else npx would download an unrelated package. This page is generated from the code by \`npm run docs\`.

\`\`\`sh
dlog status                    # a logger on this machine, such as those of npm start
dlog tail --follow --kube      # the log in your current Kubernetes context
\`\`\`

| task | commands |
| --- | --- |
${commandRows(dlog)}

## Global options

Options can come before or after the command.

\`\`\`
${globalOptions(dlog)}\`\`\`

## How dlog finds the loggers

**By URL** (\`--url\`, or \`$DLOG_URL\` with a comma-separated list): followers redirect to the leader's own URL (\`DLOG_API_URL\`),
so your machine must be able to reach that URL too.

**On Kubernetes** (\`--kube\`): dlog uses your kubeconfig and HTTP proxy in the same way as kubectl.
If the loggers use TLS, pass the certificate authority with \`--ca-file\`. dlog looks for loggers in the namespace given by \`-n\`, or in the namespace of your context. If there are none in
the context's namespace, or in the namespace given to a search with \`-n\`, dlog uses the Helm release that has \`api.kubernetesAccess\` enabled. It finds that release by its ClusterRole, which every user can see and no
tenant can create. \`dlog logs\` tries that release first. To use any other release, pass \`--release NAMESPACE/NAME\`.

If the cluster has several releases, set \`DLOG_RELEASE\` once instead, for example with \`export DLOG_RELEASE=logs/distributed-logger\`. The variable is the default of \`--release\`, and does not turn on \`--kube\`.
dlog ignores it when an option selects other loggers: \`--release\`, a \`--selector\` for logger pods or, in a command that does not search, \`-n\` with another namespace.

A kubeconfig credential plugin may prompt you, but must finish within \`--timeout\`. dlog ignores the fields \`tokenFile\` and \`as-groups\` of a kubeconfig user.
The Role \`distributed-logger-connect\` grants the permissions that you need in the loggers' namespace:

\`\`\`yaml
rules:
  - { apiGroups: [""], resources: [pods], verbs: [get, list] }
  - { apiGroups: [""], resources: [pods/portforward], verbs: [get, create] }
\`\`\`

### Tokens

Prefer \`--token-file\` or \`$DLOG_TOKEN\`, because \`--token\` is visible in the process list. The commands \`bench\` and \`load\` need the
[roles](api.md#access) \`produce\` and \`read\`.

Anyone who can create pods can give them a logger's labels. \`--kube\` therefore sends a token that you give only to a release that has its ClusterRole, or to loggers whose namespace you name.
Name it with \`--release NAMESPACE/NAME\` or, in a command that does not search, with \`-n\`. The same applies to \`kafka forward\`, whose clients send their own tokens.

If the loggers use [Kubernetes for access control](api.md#access), \`--kube\` sends the token from your kubeconfig, but only to a release that has its ClusterRole. If dlog cannot use your token,
it requests one for the release's administrator ServiceAccount. This happens, for example, with a client certificate, impersonation, or a token that only a proxy such as Rancher accepts.

If the loggers use only tokens and you give none, \`--kube\` reads the administrator's token from [the generated Secret](../how-to/secure.md#generated-secrets) \`distributed-logger-generated-admin-token\`.
That needs permission to get the Secret.

### In a pod

\`kubectl exec POD -- dlog COMMAND\` needs no options, even with TLS and tokens, because dlog reads the container's environment variables.
It shares the logger's memory limit, so check long histories with \`dlog verify\` elsewhere.

## Query options

${queryOptions(dlog)}

Searches, counts and statistics keep running as long as they make progress, and show a progress bar on a terminal. \`--timeout\` limits the wait for each response,
including any wait for a [free search slot](limits.md#search). Without \`--timeout\`, a count waits 5 s longer than the default.

If you set \`--timeout\`, it also limits the total time of a count or statistic: dlog then prints the partial result and exits with code 69. In \`dlog mcp\` and \`dlog trouble\`,
the timeout always limits the total time. With a \`--timeout\` below 150 s, the progress bar of a count appears only after its first request.

## Commands

\`dlog help COMMAND\` prints the help of one command, with more examples.

${commandsOf(dlog).map(section).join('\n')}
## Output

dlog prints one record per line. On a terminal it removes control characters, and to a file or a pipe it writes the bytes unchanged. Its own messages
go to stderr. With \`--json\`, each line of output is one JSON object:

| command | object |
| --- | --- |
| \`status\` | the [status](api.md#status) as in the API |
| \`history\` | \`{"epochs"}\`, as in the [API](api.md#history) |
| \`health\` | \`{"healthy", "problems"}\`, with a sentence for each problem |
| \`version\` | \`{"dlog", "loggers"}\`; a logger has \`id\` and \`version\` |
| \`members\`, \`members add\`, \`members remove\` | \`{"wanted", "members"}\`, see [Members](api.md#operations) |
| \`topics\`, \`groups\` | \`{"topics"}\` and \`{"groups"}\`, as in the [API](api.md#topics) |
| \`topics create\` | \`{"topics"}\`, with the topics that you named |
| \`topics describe\`, \`topics alter\`, \`groups describe\` | the topic or the group, as in the [API](api.md#topics) |
| \`groups reset\` | the group, and in \`undo\` the commands that restore its former offsets |
| \`topics trim\` | \`{"topic", "partition", "first"}\` |
| \`topics delete\`, \`groups delete\` | \`{"deleted", "declared"?}\` for each topic or group. A topic that is declared in the configuration is created again |
| \`kafka check\` | \`{"topic", "leader", "security", "nodes"}\`; a node has \`node\`, \`address\` and \`problem\`, which is null if clients can use it |
| \`kafka forward\` | \`{"address"}\`, once it listens |
| \`backup\` | \`{"url", "timestamp"}\` |
| \`transfer\`, \`give-up\`, \`rebuild\` | \`{"epoch", "leader"}\`, once the new leader has taken over |
| \`produce\` | \`{"offset", "count", "epoch"}\` for each acknowledged record |
| \`tail\` | rows as in the API: \`{"offset", "timestamp", "epoch", "key"?, "value", "headers"?}\` |
| \`search\`, \`logs\` | [rows](search.md#rows) as in the API |
| \`bench\` | \`{"records", "recordBytes", "producers", "ratePerSecond", "inFlight", "seconds", "recordsPerSecond", "bytesPerSecond", "latencyMs": {"min", "mean", "p50", "p90", "p99", "p999", "max"}, "offsets": {"first", "last"}, "epochs": {"first", "last"}, "retries", "check": {"records", "lost", "repeated", "misplaced"}}\` |
| \`load\` | the history; with \`--history\`, only its last line, which is the summary |
| \`verify\` | \`{"verdict", "anomalies", "counts", "summary", "notes"}\`, see [verify.md](verify.md#the-report) |
| \`restore\` | \`{"directory", "formerUid", "uid"}\`; with \`--from\`, \`{"directory", "backup", "time"}\` |
| \`bucket list\` | \`{"time", "cluster", "records", "topics", "origin", "url"}\` for each backup |
| \`unquarantine\` | \`{"directory", "uid", "folder", "first", "end"}\` |
| \`--version\` | \`{"version"}\` |

## Commands that cannot be undone

These commands first check their arguments, and then print the name of the cluster and what they are about to do on stderr. They continue only if you confirm on a terminal, or pass \`--yes\`. If stdin or stderr is not a terminal, as under \`kubectl exec\`, they fail with \`not-confirmed\` instead of asking.
With \`--json\`, they describe their effects only in that question or error. For \`erase\` and \`topics trim\`, see [Erasure](erasure.md).

| command | result with a wrong argument | result when run a second time |
| --- | --- | --- |
| \`topics delete\` | \`unknown-topic\`, and none of the topics is deleted | \`unknown-topic\` |
| \`groups delete\` | \`no-such-group\` | \`no-such-group\` |
| \`members remove\` | reports that the logger is not a member, removes the other named loggers, and exits with 0 | the same |
| \`give-up\` | \`not-in-doubt\` | \`leader-present\` |
| \`rebuild\` | \`no-such-member\` | \`leader-present\` |
| \`restore\` | fails unless the path is the data directory of a stopped logger | gives the directory another new uid |
| \`restore --from\` | fails for a wrong URL, and creates no directory | asks for confirmation only if the source is different |
| \`bucket export --take-over\` | fails if there is no such backup or table | changes nothing |

### Commands that ask only if records are affected

These commands ask in the same way, but only if they may delete stored records or skip unread ones. Otherwise, they need no \`--yes\`.

| command | when it asks |
| --- | --- |
| \`topics alter\` | A tighter retention, a smaller or different budget, or more compaction [affects stored records](topic-settings.md#changes-that-delete-records). |
| \`topics create\` | Existing topics name the new topic in \`budget.topic\`, and exceed its \`budget.bytes\`. |
| \`topics trim\` | The partition has records below the offset. |
| \`groups reset\` | The group moves forward in a topic in which it has offsets. Choosing where a group starts in another topic skips nothing. |
| \`tail --group\` | The group has unread records, and \`--key\` or \`--grep\` may leave some out, or \`--from\` passes some in a partition without an offset. |
| \`bucket export --retention\` | The table has days that are older than the retention. A scheduled export therefore needs \`--yes\`, which the chart passes. |

## Exit codes

| code | meaning | what to do |
| --- | --- | --- |
${exitRows}

If \`dlog produce\` exits with ${EXIT_CODES.unknown.number} or ${EXIT_CODES.interrupted.number}, records that were not acknowledged may have been stored too. Any such records are stored once and in order.

## Errors

A command that fails prints the problem and a hint on stderr:

\`\`\`
$ dlog helth
dlog: unknown command 'helth'
hint: Did you mean health? Or see dlog --help
\`\`\`

With \`--json\`, the error on stderr is one JSON object: \`{"error": {"code", "message", "hint", "outcome", "exitCode"}}\`. \`outcome\` is
\`refused\`, \`unknown\` or \`none\`, or null for a command that writes nothing. \`code\` is stable across versions. It is either [an error code of the
loggers](errors.md) or one of dlog's own codes: ${ownCodes}.
`;
}
