// An alert links straight to its runbook, so the reader's context may have any namespace. There, a command without the
// loggers' namespace finds no pods, which looks like an outage, or changes another release.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

const INDEX = 'docs/how-to/runbooks/README.md';
const PAGES = [...globSync('docs/how-to/runbooks/*.md'), 'docs/how-to/recover.md'];
/** A fenced block, also inside a list, or inline code. */
const CODE = /```\w*\n([^`]*)```|`([^`]+)`/g;

const read = (path: string): string => readFileSync(path, 'utf8');

/** Every command of a page, without its comment. */
function commandsOf(path: string): string[] {
  return [...read(path).matchAll(CODE)]
    .flatMap(([, block, inline]) => block?.replaceAll('\\\n', '').split('\n') ?? inline)
    .flatMap((line) => line.replace(/ #.*/, '').split(/\||&&|;|\$\(/))
    .map((command) => command.replace(/\s+/g, ' ').trim());
}

function assertCommands(selected: RegExp, expected: RegExp): void {
  const commands = PAGES.flatMap(commandsOf).filter((command) => selected.test(command));
  assert.ok(commands.length > 0, `no command matches ${selected}`);
  assert.deepEqual(
    commands.filter((command) => !expected.test(command)),
    [],
  );
}

test('commands for Kubernetes name the namespace, unless they concern nodes', () => {
  assertCommands(
    /^(kubectl|cmctl|helm) (?!\w+ nodes?\b|upgrade$)/,
    /^(?:(?! -- ).)* (--namespace (LOGGER_|COLLECTOR_)?NAMESPACE|--all-namespaces)/,
  );
});

test('commands of dlog name the loggers, unless they work on a bucket or a directory', () => {
  assertCommands(/^dlog (?!bucket|unquarantine)/, / --kube --(namespace|release) (LOGGER_)?NAMESPACE/);
});

test('searches name the release, because their --namespace may select lines', () => {
  assertCommands(/^dlog (search|logs|patterns|stats|fields|trouble)\b/, / --release (LOGGER_)?NAMESPACE\//);
});

test('a placeholder says whose namespace it is, or its page links to the explanation', () => {
  for (const name of ['LOGGER_NAMESPACE', 'COLLECTOR_NAMESPACE'])
    assert.ok(read(INDEX).includes(`| \`${name}\` |`), name);
  const using = PAGES.filter((path) => path !== INDEX && read(path).includes(' NAMESPACE'));
  assert.deepEqual(
    using.filter((path) => !read(path).includes('README.md#names-in-commands')),
    [],
  );
});

test('the index lists every alert with the page that describes it', () => {
  const rows = read(INDEX).split('\n');
  for (const name of globSync('[a-z]*.md', { cwd: 'docs/how-to/runbooks' }))
    for (const alert of read(`docs/how-to/runbooks/${name}`).match(/`DistributedLogger\w+`/g) ?? [])
      assert.ok(
        rows.some((row) => row.includes(alert) && row.includes(`(${name})`)),
        alert,
      );
});
