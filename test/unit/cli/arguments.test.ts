import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { parseArguments, UsageError } from '../../../src/cli/arguments.ts';
import type { Invocation } from '../../../src/cli/context.ts';

const parseAny = (line: string, environment: Record<string, string> = {}) =>
  parseArguments(line === '' ? [] : line.split(' '), environment);

function parse(line: string, environment: Record<string, string> = {}): Invocation {
  const parsed = parseAny(line, environment);
  assert.ok(!('text' in parsed), `dlog ${line} has nothing to run`);
  return parsed;
}

test('global options may stand before and after the command', () => {
  const { command, operands, client, json, timeoutMs } = parse(
    '--json members add logger-3 logger-4 --url http://a:1 --url http://b:2/ --timeout 5m',
  );
  assert.equal(command, 'members add');
  assert.deepEqual(operands, ['logger-3', 'logger-4']);
  assert.deepEqual(client, { target: ['http://a:1', 'http://b:2/'] });
  assert.equal(json, true);
  assert.equal(timeoutMs, 300_000);
});

test('the options of a command may stand before it', () => {
  for (const [before, after] of [
    ['--from latest -f tail', 'tail --from latest -f'],
    ['--from=3 --json tail --count 1', 'tail --from=3 --json --count 1'],
    ['--key status produce tail', 'produce --key status tail'],
    ['--to 7 groups --topic reset reset billing', 'groups reset billing --to 7 --topic reset'],
    ['--key k produce -- --whole', 'produce --key k -- --whole'],
  ] as const)
    assert.deepEqual(parse(before), parse(after), before);
  assert.throws(() => parse('--from latest status'), { name: 'UsageError', message: /--from/ });
});

test('the target comes from an option, the environment, the default or Consul', () => {
  const { client, local } = parse('status');
  assert.deepEqual([client, local], [{}, [8080, 8081, 8082, 8083].map((port) => `http://127.0.0.1:${port}`)]);
  for (const named of ['--url http://a', '--consul http://c', '--kube'])
    assert.deepEqual(parse(`status ${named}`).local, []);
  const environment = { DLOG_URL: 'http://a:1, http://b:2', DLOG_CONSUL_TOKEN: 'secret' };
  assert.deepEqual(parse('status', environment).client, { target: ['http://a:1', 'http://b:2'] });
  const consul = { urls: ['http://c:8500'], cluster: 'x', token: 'secret' };
  assert.deepEqual(parse('status --consul http://c:8500 --cluster x', environment).client, { consul });
});

test('in the container of a logger or producer, the target comes from its variables', () => {
  const targetOf = (environment: Record<string, string>) => parse('status', environment).client.target;
  const logger = {
    DLOG_API_TLS_CERT_FILE: '/tls.crt',
    DLOG_API_PORT: '9000',
    DLOG_API_TOKENS_DIR: '/tokens',
  };
  assert.deepEqual(targetOf(logger), ['https://127.0.0.1:9000']);
  assert.deepEqual(targetOf({ ...logger, DLOG_API_URL: 'https://logger-0:9000' }), ['https://logger-0:9000']);
  assert.deepEqual(targetOf({ DLOG_TARGET: 'http://leader:8080' }), ['http://leader:8080']);
  assert.deepEqual(targetOf({ DLOG_URL: 'http://a', DLOG_API_URL: 'http://b' }), ['http://a']);
  assert.throws(() => targetOf({ DLOG_TARGET: 'leader' }), { message: /^DLOG_TARGET is "leader": expected/ });
  assert.equal(parse('status', logger).tokensDir, '/tokens');
  for (const elsewhere of ['--token given', '--token=', '--url http://a', '--consul http://c', '--kube'])
    assert.equal(parse(`status ${elsewhere}`, logger).tokensDir, null);
  assert.equal(parse('status', { ...logger, DLOG_URL: 'http://a' }).tokensDir, null);
});

test('certificate authorities and secrets come from files that options or variables name', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'dlog-files-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const [ca, token] = [join(directory, 'ca.crt'), join(directory, 'token')];
  const pem = '-----BEGIN CERTIFICATE-----\nx\n-----END CERTIFICATE-----';
  await writeFile(ca, `${pem}\n`);
  await writeFile(token, 'acl-token\n');
  assert.equal(parse(`status --ca-file ${ca}`).client.ca, pem);
  assert.equal(parse('status', { DLOG_CA_FILE: ca }).client.ca, pem);
  const environment = { DLOG_CONSUL_TOKEN_FILE: token, DLOG_CONSUL_CA_FILE: ca, DLOG_CONSUL_TOKEN: 'other' };
  assert.deepEqual(parse('status --consul https://c:8501', environment).client.consul, {
    urls: ['https://c:8501'],
    token: 'acl-token',
    ca: pem,
  });
  assert.throws(() => parse(`status --ca-file ${token}`), /--ca-file: .*token contains no PEM certificate/);
  assert.throws(() => parse('status --ca-file none'), /--ca-file: ENOENT/);
});

test('each command has its own options and defaults', () => {
  assert.deepEqual(parse('tail --from 7 -f').options, { from: 7, follow: true });
  assert.deepEqual(parse('tail --from earliest').options, { from: 'earliest' });
  assert.deepEqual(parse('tail --since 2026-01-31T12:00:00Z').options, { since: Date.UTC(2026, 0, 31, 12) });
  assert.deepEqual(parse('produce --file lines').options, { file: 'lines' });
  assert.deepEqual(parse('verify --clock-skew-ms 0 --others').options, { clockSkewMs: 0, others: true });
  const load = { producers: 2, appenders: 0, rate: 50, callTimeoutMs: 10_000, final: true };
  assert.deepEqual(parse('load').options, load);
  assert.deepEqual(parse('load --no-final --read-url http://a:1 --read-url http://b:1').options, {
    ...load,
    final: false,
    readUrl: ['http://a:1', 'http://b:1'],
  });
  const bench = { size: 100, seconds: 10, producers: 1, inFlight: 1000 };
  assert.deepEqual(parse('bench').options, bench);
  assert.deepEqual(parse('bench --size 32 --rate 5 --yes').options, {
    ...bench,
    size: 32,
    rate: 5,
    yes: true,
  });
});

test('files and texts are operands, even if they look like options after --', () => {
  assert.deepEqual(parse('verify a.jsonl ./b/c.jsonl -').operands, ['a.jsonl', './b/c.jsonl', '-']);
  assert.deepEqual(parse('produce -- --json -x').operands, ['--json', '-x']);
});

test('help and version are texts', () => {
  const textOf = (line: string): string => {
    const parsed = parseAny(line);
    assert.ok('text' in parsed, line);
    return parsed.text;
  };
  for (const line of ['', '--help', 'help', '-h']) assert.match(textOf(line), /^Usage: dlog \[options\]/);
  assert.match(textOf('members add --help'), /^Usage: dlog members add .*\n\nExample:\n/s);
  assert.match(textOf('help tail'), /^Usage: dlog tail .*--since .*\n\nFor --url, .* see dlog --help\n$/s);
  for (const line of ['help topics create', '--json help topics create orders'])
    assert.equal(textOf(line), textOf('topics create --help'));
  assert.match(textOf('help topics create'), /^Usage: dlog topics create /);
  assert.match(textOf('--version'), /^dlog \d+\.\d+\.\d+\n$/);
  assert.match(textOf('--version --json'), /^\{"version":"\d+\.\d+\.\d+"\}\n$/);
});

test('the help lists commands before options, and only dlog itself lists the global options', () => {
  const headingsOf = (line: string): string[] => {
    const parsed = parseAny(line);
    assert.ok('text' in parsed, line);
    return parsed.text.match(/^(Usage:|[A-Z][\w ,]*:$|For --url)/gm) ?? [];
  };
  const all = headingsOf('--help');
  assert.deepEqual(all.slice(0, 2), ['Usage:', 'Find logs:']);
  assert.deepEqual(all.slice(-3), ['Other commands:', 'Global options:', 'Examples:']);
  assert.deepEqual(headingsOf('search --help'), [
    'Usage:',
    'Arguments:',
    'Options:',
    'Examples:',
    'For --url',
  ]);
  assert.deepEqual(headingsOf('topics --help').slice(0, 3), ['Usage:', 'Commands:', 'Options:']);
});

const wrong: Readonly<Record<string, RegExp>> = {
  stauts: /^unknown command 'stauts'$/,
  'status now': /^too many arguments for 'status'/,
  'members ad logger-3': /^unknown command 'ad': expected add or remove$/,
  'members add': /^missing required argument 'id'$/,
  'members add Logger': /'Logger' is invalid.* Expected an id such as logger-0/,
  'transfer a b': /^too many arguments for 'transfer'/,
  'produce a -': /not both/,
  'produce a --file x': /not both/,
  'status --from 1': /^unknown option '--from'$/,
  'tail --from -1': /'-1' is invalid. Expected an offset/,
  'tail --from x': /'x' is invalid. Expected an offset/,
  'tail --from 1 --since 1m': /'--from <offset>' cannot be used with option '--since <time>'/,
  'tail --since yesterday': /'yesterday' is invalid. Expected an age/,
  'tail -n ten': /^-n takes a number of records or, with --kube, a namespace$/,
  'tail --format %s': /Unknown field %s: expected %o, .*%v/,
  restore: /^missing required argument 'dir'$/,
  'completion csh': /Allowed choices are bash, zsh, fish/,
  'status --timeout soon': /'soon' is invalid. Expected a time such as/,
  'status --timeout 0': /'0' is invalid/,
  'status --timeout 25h': /up to 24h/,
  'status --url': /'--url <url>' argument missing/,
  'status --url ftp://a': /'ftp:\/\/a' is invalid. Expected an http:\/\/ or https:\/\/ URL/,
  'status --url http://a/?b': /is invalid/,
  'status --cluster x': /^--cluster needs --consul$/,
  'status --consul http://c:8500 --cluster X': /'X' is invalid/,
  'status --token é': /^--token contains a character/,
  'status --token a --token-file b': /'--token <token>' cannot be used with option '--token-file <file>'/,
  'bench --size 3': /Expected a whole number from 32 to/,
  'status --namespace x': /^--namespace needs --kube$/,
  'status --kube --url http://a:1': /'--kube' cannot be used with option '--url <url>'/,
  'status --kube --consul http://a:1': /'--kube' cannot be used with option '--consul <url>'/,
  'status --kube --release a --selector b=c': /cannot be used with option '--release <name>'/,
  'status --kube --namespace A/b': /'A\/b' is invalid. Expected a name/,
  'load --kube': /^load finds the loggers by --url only, not by --kube$/,
  'load --consul http://c:8500': /not by --consul$/,
  'load --rate fast': /Expected a whole number from 1 to 10000/,
  'load --name A/b': /'A\/b' is invalid/,
  'load --read-url a:1': /'a:1' is invalid/,
};
for (const [line, why] of Object.entries(wrong))
  test(`dlog ${line}: rejected, with the reason`, () => {
    assert.throws(
      () => parse(line),
      (error: unknown) => {
        assert.ok(error instanceof UsageError);
        assert.match(error.message, why);
        return true;
      },
    );
  });

test('an error message names an invalid environment variable', () => {
  for (const [environment, why] of [
    [{ DLOG_URL: '/' }, /DLOG_URL is "\/": expected http:/],
    [{ DLOG_URL: 'http://a,b' }, /DLOG_URL is "http:\/\/a,b"/],
    [{ DLOG_TOKEN: 'a\nb' }, /DLOG_TOKEN contains a character/],
  ] as const)
    assert.throws(() => parseArguments(['status'], environment), { name: 'UsageError', message: why });
  const { client } = parse('status --url http://a', { DLOG_URL: '/' });
  assert.deepEqual(client.target, ['http://a'], 'an unused variable is not checked');
});

test('the token comes from an option, a file or the environment', async (t) => {
  const file = join(await mkdtemp(join(tmpdir(), 'distributed-logger-token-')), 'token');
  t.after(() => rm(dirname(file), { recursive: true }));
  await writeFile(file, 'from-file\n');
  const tokenOf = (...args: string[]) =>
    parse(`status ${args.join(' ')}`.trim(), { DLOG_TOKEN: 'from-environment', DLOG_TOKEN_FILE: '/not' })
      .client.token;
  assert.equal(parse('status', { DLOG_TOKEN_FILE: file }).client.token, 'from-file');
  assert.equal(tokenOf(), 'from-environment');
  assert.equal(tokenOf('--token', 'given'), 'given');
  assert.equal(tokenOf('--token='), undefined);
  assert.equal(tokenOf('--token-file', file), 'from-file');
  assert.throws(() => tokenOf('--token', 'a', '--token-file', file), UsageError);
  assert.throws(() => tokenOf('--token-file', `${file}-not`), UsageError);
});

test('DLOG_RELEASE is the default of --release, unless an option selects other loggers', () => {
  const foundBy = (line: string, DLOG_RELEASE = 'logs/main') => {
    const { namespace, release } = parse(line, { DLOG_RELEASE }).kube;
    return `${namespace ?? ''}/${release ?? ''}`;
  };
  for (const line of [
    'status --kube',
    'status --kube -n logs',
    'search --kube -n shop',
    'logs -n shop -l a=b',
  ])
    assert.equal(foundBy(line), 'logs/main', line);
  assert.equal(foundBy('status --kube --release other'), '/other');
  assert.equal(foundBy('status --kube -n log'), 'log/');
  assert.equal(foundBy('status --kube -l a=b'), '/');
  assert.equal(foundBy('status --kube -n staging', 'main'), 'staging/main');
  assert.equal(foundBy('status --kube', ''), '/');
  assert.throws(() => foundBy('status --kube', 'a/b/c'), {
    name: 'UsageError',
    message: /^DLOG_RELEASE is "a\/b\/c". Expected a name/,
  });
});

test('DLOG_RELEASE does not turn on --kube, and the variable of a logger pod selects no release', () => {
  for (const line of ['status', 'logs --url http://a'])
    assert.equal(parse(line, { DLOG_RELEASE: 'a/b/c' }).kube, null);
  assert.equal(parse('status --kube', { DLOG_HELM_RELEASE: 'main' }).kube.release, undefined);
});

test('a usage error suggests similar words and the help', () => {
  const hintOf = (line: string): string | null => {
    try {
      parse(line);
    } catch (error) {
      assert.ok(error instanceof UsageError);
      return error.hint;
    }
    return null;
  };
  assert.equal(hintOf('stauts'), 'Did you mean one of stats, status? Or see dlog --help');
  assert.equal(hintOf('status --jsno'), 'Did you mean --json? Or see dlog status --help');
  assert.equal(hintOf('frobnicate'), 'see dlog --help');
  assert.equal(hintOf('tail --from x'), 'see dlog tail --help');
  assert.match(hintOf('tail orders'), /^For a topic, write --topic orders\./);
});

test('--kube and its options select loggers on Kubernetes', () => {
  const { kube, client } = parse('status --kube -n logs --context kind-kind --release demo', {
    DLOG_URL: 'http://a:1',
    DLOG_TOKEN: 'secret',
  });
  const { namespace, context, release, selector } = kube ?? {};
  assert.deepEqual([namespace, context, release, selector], ['logs', 'kind-kind', 'demo', undefined]);
  assert.deepEqual(client, { token: 'secret' });
  assert.equal(parse('status').kube, null);
  assert.equal(parse('status --kube -l app=logger').kube?.selector, 'app=logger');
});
