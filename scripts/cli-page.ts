// Renders docs/reference/cli.md from the command definitions, exit codes and hints of dlog.
import { commandsOf, defineCommands, nameOf } from '../src/cli/command-line.ts';
import type { Parent } from '../src/cli/definition.ts';
import { EXIT_CODES, HINTS } from '../src/cli/failures.ts';
import { ERRORS } from '../src/errors.ts';

/** Details that are too long for the help. */
const MORE: Readonly<Record<string, string>> = {
  produce: 'The command stops at the first record that is rejected.',
  logs: `It takes \`rs/NAME\` too, but no Service. \`--previous\` needs the chart's collector, and covers 25 containers.
\`--tail\` takes up to 100,000 lines. \`-l\` sees the labels that a pod had when it wrote the line, and none with an empty value.
New lines are printed as they arrive, so those of different nodes may be seconds out of order.
For \`kubectl dlog\`, install the package globally: it has the program \`kubectl-dlog\`. On Windows, write \`kubectl dlog logs\`.

| subject | rule |
| --- | --- |
| \`--tail N\` | counts the programs' lines. The Events since the first of them are shown too: the newest N, or 20 if N is less |
| repeated Events | are one row that ends with \`(12 times)\`, until their container prints a line. \`-f\` shows a repeat every five minutes. \`--json\` has every Event, except with \`--tail\`, where a row has \`repeats\` |
| \`--plain\` | omits Events, so \`jq\` gets only what the programs wrote |
| a query for Events | with \`stream:event\`, \`exit_code\`, \`restart_count\` or \`_cause\`, Events are counted and printed like lines. \`--plain\` also prints them for \`reason\` and \`object\`, unless a program's line matches too |
| no kubeconfig | dlog uses the logger on this machine, such as that of \`npm start\`, unless a flag asks for Kubernetes |
| a bare name | selects the pod or workload with exactly that name. A hint names the other pods that contain it |
| \`-i\`, \`-e\`, \`-E\`, \`--exclude-pod\` | take RE2 expressions, as in stern. dlog applies \`-i\` and \`-e\` itself, to a line or a whole stack trace, so a query is faster |
| flags without effect | \`-t\`, \`--timestamps\`, \`--prefix\`, \`--all-containers\`, \`--all-pods\`, \`--init-containers\`, \`--ephemeral-containers\`, \`--ignore-errors\`, \`--max-log-requests\` and \`--no-follow\`. Spellings such as \`-l=app=web\` and \`--prefix=true\` work |
| a progress bar | shows its last state. \`--json\`, and \`--plain\` in a pipe, keep all its states |
| a slow authorizer | dlog waits for [undecided namespaces](search.md#missing-topics) for half of \`--timeout\`, and then says that the output is incomplete |
| a node's clock that steps back | puts later lines before earlier ones. \`dlog search --oldest-first\` has the stored order |`,
  bench: `Latency includes the wait behind the other \`--in-flight\` records.`,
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

/** The options of every command are listed once, in the help of dlog itself. */
function section(command: Parent): string {
  const name = nameOf(command) ?? '';
  const help = helpOf(command.helpOption(false));
  const more = MORE[name];
  return `### dlog ${name}\n\n\`\`\`\n${help}\`\`\`\n${more ? `\n${more}\n` : ''}`;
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

Run \`dlog COMMAND\` once it is [installed](start.md#install), or \`kubectl exec POD -- dlog COMMAND\` in a pod. In this
repository, \`npx dlog COMMAND\` works too; elsewhere npx would fetch another package of that name. This page is generated from the code (\`npm run docs\`).

\`\`\`sh
dlog status                    # a logger on this machine, such as those of npm start
dlog tail --follow --kube      # the log in your current Kubernetes context
\`\`\`

\`\`\`
${helpOf(dlog)}\`\`\`

Options may stand before or after the command.

Searches, counts and statistics go on for as long as they advance, with a progress bar on a terminal. \`--timeout\` limits the wait for each answer, also while the logger has too many long searches. If you give none, a count waits 5 s longer than the default.
If you give it, it also limits a whole count or statistic: \`dlog\` then prints the numbers so far, and exits with 69. In \`dlog mcp\` and \`dlog trouble\` it always does.
With a \`--timeout\` below 150 s, the bar of a count appears only after its first request.

## How dlog finds the loggers

**By URL** (\`--url\`, or \`$DLOG_URL\` with URLs separated by commas): name the leader Service or any loggers. This machine
must also be able to reach the leader's own URL (\`DLOG_API_URL\`), to which the others redirect.

**Through Consul** (\`--consul URL\`, \`--cluster NAME\`): dlog reads there who leads.

**On Kubernetes** (\`--kube\`): dlog uses your kubeconfig and HTTP proxy as kubectl does, and connects through port-forwards
to the pods. With TLS, use \`--ca-file\` for the certificate authority. It looks in the namespace of \`-n\` or of your context. If a
search's \`-n\` or the context has no loggers, it takes the release with \`api.kubernetesAccess\`, whose ClusterRole every user can see and no
tenant can create. \`dlog logs\` looks there first. \`--release NAMESPACE/NAME\` names any other release.

A credential plugin may prompt, and must end within \`--timeout\`. Of a user's entry, \`tokenFile\` and \`as-groups\` are not read.
You need these permissions in the loggers' namespace, which the Role \`distributed-logger-connect\` has:

\`\`\`yaml
rules:
  - { apiGroups: [""], resources: [pods], verbs: [get, list] }
  - { apiGroups: [""], resources: [pods/portforward], verbs: [get, create] }
\`\`\`

### Tokens

Prefer \`--token-file\` or \`$DLOG_TOKEN\`: \`--token\` is visible in the process list. \`bench\` and \`load\` need the
[roles](api.md#access) \`produce\` and \`read\`.

Where [Kubernetes decides](api.md#access), \`--kube\` sends your kubeconfig's token, but only to a release that has its ClusterRole. Otherwise,
as with a certificate, an impersonation, or a token that only a proxy such as Rancher knows, it requests a token of the release's ServiceAccount for administrators.

### In a pod

\`kubectl exec POD -- dlog COMMAND\` needs no options, even with TLS and tokens: dlog reads the container's variables.

dlog shares the pod's memory limit with the logger. Run \`dlog verify\` on long histories elsewhere.

## Commands

\`dlog help COMMAND\` shows the same texts. \`dlog completion\` prints
a script for bash, zsh or fish.

${commandsOf(dlog).map(section).join('\n')}
## Output

Records are printed one a line: on a terminal without control characters, into a file or a pipe as unchanged bytes. Messages
go to stderr. With \`--json\`, each line is one object:

| command | object |
| --- | --- |
| \`status\` | the [status](api.md#status) as in the API |
| \`health\` | \`{"healthy", "problems"}\`, with a sentence for each problem |
| \`history\` | \`{"epochs"}\`, as in the [API](api.md#history) |
| \`version\` | \`{"dlog", "loggers"}\`; a logger has \`id\` and \`version\` |
| \`members\`, \`members add\`, \`members remove\` | \`{"wanted", "members"}\`, see [Members](api.md#members) |
| \`topics\`, \`groups\` | \`{"topics"}\` and \`{"groups"}\`, as in the [API](api.md#topics) |
| \`topics create\` | \`{"topics"}\`, those that were named |
| \`topics describe\`, \`topics alter\`, \`groups describe\`, \`groups reset\` | the topic or the group, as in the [API](api.md#topics) |
| \`topics trim\` | \`{"topic", "partition", "first"}\` |
| \`topics delete\`, \`groups delete\` | \`{"deleted", "declared"?}\` for each; a declared topic comes back |
| \`kafka check\` | \`{"topic", "leader", "security", "nodes"}\`; a node has \`node\`, \`address\` and \`problem\`, which is null if clients can use it |
| \`kafka forward\` | \`{"address"}\`, once it listens |
| \`backup\` | \`{"url", "timestamp"}\` |
| \`raise-format\` | \`{"level"}\` |
| \`transfer\`, \`give-up\`, \`rebuild\` | \`{"epoch", "leader"}\`, once the new leader leads |
| \`produce\` | \`{"offset", "count", "epoch"}\` for each acknowledged record |
| \`tail\` | rows as in the API: \`{"offset", "timestamp", "epoch", "key"?, "value", "headers"?}\` |
| \`search\`, \`logs\` | [rows](search.md#rows) as in the API |
| \`bench\` | \`{"records", "recordBytes", "producers", "ratePerSecond", "inFlight", "seconds", "recordsPerSecond", "bytesPerSecond", "latencyMs": {"min", "mean", "p50", "p90", "p99", "p999", "max"}, "offsets": {"first", "last"}, "epochs": {"first", "last"}, "retries", "check": {"records", "lost", "repeated", "misplaced"}}\` |
| \`load\` | the history, unless \`--history\` names a file; then only its last line, the summary |
| \`verify\` | \`{"verdict", "anomalies", "counts", "summary", "notes"}\`, see [verify.md](verify.md#the-report) |
| \`restore\` | \`{"directory", "formerUid", "uid"}\`; with \`--from\`, \`{"directory", "backup", "time"}\` |
| \`bucket list\` | \`{"time", "cluster", "records", "topics", "origin", "url"}\` for each backup |
| \`unquarantine\` | \`{"directory", "uid", "folder", "first", "end"}\` |
| \`--version\` | \`{"version"}\` |

## Commands that cannot be undone

They check first, and then name the cluster and their effects on stderr. They ask if stdin and stderr are a terminal, unless \`--yes\` is given.
With \`--json\`, the effects are shown only before a question. For \`erase\` and \`topics trim\`, see [the runbook](../how-to/runbooks/leaked-secret.md).

| command | with a wrong name | a second time |
| --- | --- | --- |
| \`topics delete\` | \`unknown-topic\`, and none of the topics is deleted | \`unknown-topic\` |
| \`groups delete\` | \`no-such-group\` | \`no-such-group\` |
| \`members remove\` | says that it is no member, removes the others, and exits with 0 | the same |
| \`give-up\` | \`not-in-doubt\` | \`leader-present\` |
| \`rebuild\` | \`no-such-member\` | \`leader-present\` |
| \`raise-format\` | \`version-too-old\` for an unknown level | changes nothing |
| \`restore\` | fails unless it is the data directory of a stopped logger | gives another uid |
| \`restore --from\` | fails for a wrong URL, and creates no directory | asks only if the source differs |
| \`bucket export --take-over\` | fails if there is no such backup or table | changes nothing |

## Exit codes

| code | meaning | what to do |
| --- | --- | --- |
${exitRows}

If \`dlog produce\` exits with ${EXIT_CODES.unknown.number} or ${EXIT_CODES.interrupted.number}, records without acknowledgement may be stored as well: each once, and in order.

## Errors

A command that fails prints the problem and a hint on stderr:

\`\`\`
$ dlog stauts
dlog: unknown command 'stauts'
hint: Did you mean status? Or see dlog --help
\`\`\`

With \`--json\`, stderr is one object: \`{"error": {"code", "message", "hint", "outcome", "exitCode"}}\`. \`outcome\` is
\`refused\`, \`unknown\` or \`none\`, or null for a command that writes nothing. \`code\` is stable: one of [those of the
loggers](errors.md), or ${ownCodes}.
`;
}
