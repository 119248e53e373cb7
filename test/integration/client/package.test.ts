// The package @distributed-logger/client as an application uses it: packed, installed from the registry, compiled, and run against a
// real logger that needs a token. The examples are those of its pages.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { closedInstall } from '../../support/closed-install.ts';
import { sharedConsul } from '../../support/consul.ts';
import { Loggers } from '../../support/loggers.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const TIMEOUT_MS = 120_000;
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

const PAGES = ['packages/client/README.md', 'docs/reference/client.md'];
const examples = PAGES.flatMap((page) =>
  [...read(page).matchAll(/^```[jt]s\n([\s\S]*?)^```$/gm)].map(([, code]) => code as string),
);

/** As strict as an application can be. */
const CONSUMER = {
  compilerOptions: {
    target: 'es2024',
    module: 'nodenext',
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    skipLibCheck: false,
    outDir: 'compiled',
    types: ['node'],
    typeRoots: [join(ROOT, 'node_modules/@types')],
  },
};

const COMMON_JS = `import { type Acknowledgement, Producer } from '@distributed-logger/client';
async function main(): Promise<void> {
  await using producer = new Producer({ target: 'http://127.0.0.1:8081', tokenFile: process.env.DLOG_TOKEN_FILE });
  const { offset }: Acknowledgement = await producer.send('required');
  console.log((await producer.client.read({ offset })).records[0]?.value);
}
void main();
`;

describe('the package @distributed-logger/client', () => {
  const consul = sharedConsul();
  let directory: string;
  let url: string;
  let credentials: { DLOG_TOKEN: string; DLOG_TOKEN_FILE: string };
  const ends: (() => Promise<void>)[] = [];

  async function run(program: string, args: readonly string[], input = ''): Promise<string> {
    const options = { cwd: directory, timeout: TIMEOUT_MS, env: { ...process.env, ...credentials } };
    const running = promisify(execFile)(program, args, options);
    running.child.stdin?.end(input);
    const { stdout } = await running.catch((error: { stdout?: string; stderr?: string }) =>
      assert.fail(`${program} ${args.join(' ')}: ${error}\n${error.stdout}${error.stderr}`),
    );
    return stdout;
  }

  before(async () => {
    const owner = { after: (end: () => Promise<void>) => void ends.push(end), diagnostic: () => {} };
    const closed = await closedInstall(owner);
    credentials = { DLOG_TOKEN: closed.tokenOf('app'), DLOG_TOKEN_FILE: closed.appTokenFile };
    const loggers = await Loggers.start(owner, { consulUrls: consul().urls, count: 1, ...closed.loggers });
    url = loggers.apis[0] as string;
    directory = await mkdtemp(join(tmpdir(), 'dlog-client-'));
    ends.push(() => rm(directory, { recursive: true }));
    await writeFile(join(directory, 'package.json'), '{"type":"module"}');
    await writeFile(join(directory, 'tsconfig.json'), JSON.stringify(CONSUMER));
    const write = (name: string, code: string): Promise<void> =>
      writeFile(join(directory, name), code.replaceAll('http://127.0.0.1:8081', url));
    for (const [at, code] of examples.entries()) await write(`example-${at}.ts`, code);
    await write('common.cts', COMMON_JS);
    const printed = await run('npm', ['pack', '--silent', join(ROOT, 'packages/client')]);
    const packed = `./${printed.trim().split('\n').at(-1)}`;
    await run('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund', packed]);
  });
  after(async () => {
    for (const end of ends) await end();
  });

  it('has the version and the dependencies of the project', () => {
    const project = JSON.parse(read('package.json'));
    const { version, license, dependencies } = JSON.parse(read('packages/client/package.json'));
    assert.deepEqual({ version, license }, pick(project, ['version', 'license']));
    assert.deepEqual(dependencies, pick(project.dependencies, Object.keys(dependencies)));
  });

  it('installs only what a client needs', async () => {
    const { packages } = JSON.parse(await readFile(join(directory, 'package-lock.json'), 'utf8'));
    const paths = Object.entries(packages as Record<string, { optional?: boolean }>)
      .filter(([path, { optional }]) => path !== '' && optional !== true)
      .map(([path]) => path.replace('node_modules/', ''));
    assert.deepEqual(paths, ['@distributed-logger/client', 'undici']);
  });

  it('compiles with every example, as an ES module and as CommonJS', async () => {
    assert.ok(examples.length >= 5, 'the pages have examples');
    await run(process.execPath, [join(ROOT, 'node_modules/typescript/bin/tsc')]);
    assert.equal(await run(process.execPath, ['compiled/common.cjs']), 'required\n');
  });

  for (const at of examples.keys())
    it(`runs example ${at + 1}`, async () => {
      const before = await endOf(url, credentials.DLOG_TOKEN);
      const output = await run(process.execPath, [`example-${at}.ts`], 'one\ntwo\n');
      assert.ok(output !== '' || (await endOf(url, credentials.DLOG_TOKEN)) > before, 'it prints or appends');
    });
});

const pick = (from: Readonly<Record<string, unknown>>, names: readonly string[]) =>
  Object.fromEntries(names.map((name) => [name, from[name]]));

async function endOf(url: string, token: string): Promise<number> {
  const headers = { authorization: `Bearer ${token}` };
  const status = (await (await fetch(`${url}/api/v1/status`, { headers })).json()) as {
    offsets: { end: number };
  };
  return status.offsets.end;
}
