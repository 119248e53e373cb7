// The part of a version's public surface that needs no running logger. Each function returns one line for each thing that a
// program may rely on.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Command } from 'commander';
import { exported, sourceOf, type Version } from './versions.ts';

/** Tried for every option and variable: the edges of their ranges, and one text of each kind. */
const VALUES = [
  ...[0, 1, 7, 10, 32, 50, 100, 1000, 1024, 3600, 10_000, 60_000, 65_535, 100_000, 600_000, 1_000_000],
  ...[2 ** 20, 2 ** 26, 86_400_000, 999_999_999, 2 ** 31 - 1, 2 ** 32, Number.MAX_SAFE_INTEGER, 0.2],
  ...['a', 'a.b-c', 'true', 'false', 'on', 'off', 'auto', 'debug', 'earliest', 'latest', 'n %d', 'a=b'],
  ...['500ms', '2h', '1d', '2026-01-31T12:00:00Z', '2026-01-31 12:00+01:00', '::', '0.0.0.0'],
  ...['a:1', '[::1]:1', 'a:1,b:2', 'a=a:1,b=b:2', 'http://a:1', 'https://a/b/', 'http://a:1, http://b:2'],
  ...['now', '2026-01-31', '20260131', 20_736_000, '2026-01-31T24:00:00Z', 1_769_860_800],
].map(String);
/** Tried only where it belongs. */
const BUCKET = 's3://abc/d';

function succeeds(attempt: () => unknown): boolean {
  try {
    attempt();
    return true;
  } catch {
    return false;
  }
}

const jsonIn = async (...path: string[]) => JSON.parse(await readFile(join(...path), 'utf8'));

async function errorCodes(version: Version): Promise<string[]> {
  const errors: Record<string, { status: number; outcome: string }> = await exported(version, 'ERRORS');
  const [ofDlog = ''] = /type CliCode =[^;]*/.exec((await sourceOf(version, 'CliCode'))?.text ?? '') ?? [];
  return [
    ...Object.entries(errors).flatMap(([code, { status, outcome }]) => [
      `${code} ${status}`,
      `${code} is ${outcome}`,
    ]),
    ...[...ofDlog.matchAll(/'(.+?)'/g)].map(([, code]) => `dlog ${code}`),
  ];
}

async function exitCodes(version: Version): Promise<string[]> {
  const codes: Record<string, { number: number }> = await exported(version, 'EXIT_CODES');
  return Object.entries(codes).map(([name, { number }]) => `${name} ${number}`);
}

async function variables(version: Version): Promise<string[]> {
  const lines: string[] = [];
  for (const table of ['loggerSettings', 'producerSettings']) {
    const settings: { variable: string; fallback: string; parse(text: string): unknown }[] = Object.values(
      await exported(version, table),
    );
    for (const { variable, fallback, parse } of settings) {
      lines.push(`${table} ${variable} is "${fallback}" by default`);
      for (const value of /BUCKET|RESTORE/.test(variable) ? [...VALUES, BUCKET] : VALUES)
        if (succeeds(() => parse(value))) lines.push(`${table} ${variable}=${value}`);
    }
  }
  return lines;
}

async function packageParts({ directory }: Version): Promise<string[]> {
  const { scripts, bin, exports } = await jsonIn(directory, 'package.json');
  const client = await import(pathToFileURL(join(directory, 'src/client/index.ts')).href);
  return [
    ...Object.keys(scripts).map((name) => `npm run ${name}`),
    ...Object.keys(bin).map((name) => `bin ${name}`),
    ...Object.entries(exports['.']).map((entry) => `exports ${entry.join(' ')}`),
    ...Object.entries(client as Record<string, { prototype?: object }>).flatMap(([name, { prototype }]) => [
      name,
      ...Reflect.ownKeys(prototype ?? {}).map((member) => `${name}.${String(member)}`),
    ]),
  ];
}

interface Schema {
  readonly $ref?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly enum?: readonly unknown[];
}

async function chartParts({ chart }: Version): Promise<string[]> {
  const root = await jsonIn(chart, 'values.schema.json');
  const below = (given: Schema, path: string): string[] => {
    const schema: Schema = given.$ref ? root.definitions[given.$ref.replace('#/definitions/', '')] : given;
    const inner = Object.entries(schema.properties ?? {}).flatMap(([name, one]) =>
      below(one, `${path}.${name}`),
    );
    return [path, ...(schema.enum ?? []).map((value) => `${path}=${value}`), ...inner];
  };
  const alerts = await readFile(join(chart, 'files/alerts.yaml'), 'utf8');
  return [...below(root, 'values'), ...(alerts.match(/alert: \w+/g) ?? [])];
}

export const DECLARED = { errorCodes, exitCodes, variables, packageParts, chartParts };

const OPERANDS: Readonly<Record<string, readonly string[]>> = {
  'members add': ['a'],
  'members remove': ['a'],
  'topics create': ['a'],
  'topics delete': ['a'],
  'topics describe': ['a'],
  'topics alter': ['a', '--partitions', '2'],
  'topics trim': ['a', '--below', '1'],
  unquarantine: ['a', 'a'],
  'bucket list': [BUCKET],
  'bucket export': [BUCKET],
  'groups describe': ['a'],
  'groups delete': ['a'],
  'groups reset': ['a', '--to', '0'],
  'kafka check': ['a:1'],
  'kafka forward': ['--kube'],
  restore: ['a'],
  rebuild: ['a'],
  erase: ['a'],
  'raise-format': ['9'],
  completion: ['bash'],
};
/** Options that others need. */
const ALONG = [[], ['--consul', 'http://a:1'], ['--kube']];

const flagsOf = ({ options }: Command): string[] =>
  options.flatMap(({ short, long }) => [short, long].filter((flag) => flag !== undefined));

/** The flags of each command of dlog. Those of all commands are listed with `status`. */
async function dlogFlags(version: Version): Promise<[command: string, flags: string[]][]> {
  const dlog = (await exported(version, 'defineCommands'))();
  const commandsOf = await exported(version, 'commandsOf');
  const nameOf = await exported(version, 'nameOf', 'src/cli');
  return commandsOf(dlog).map((command: Command) => [
    nameOf(command),
    [...flagsOf(command), ...(nameOf(command) === 'status' ? flagsOf(dlog) : [])],
  ]);
}

/** Says whether a version accepts a command line. */
type Accepts = (args: readonly string[]) => boolean;

export async function dlogOf(version: Version): Promise<Accepts> {
  const parse = await exported(version, 'parseArguments');
  // Each call defines all commands anew, and many lines are tried twice.
  const known = new Map<string, boolean>();
  return (args) => known.getOrInsertComputed(JSON.stringify(args), () => succeeds(() => parse(args, {})));
}

/** Command lines that the version accepts: each flag with each value that it takes, and before the command. */
export async function dlogLines(version: Version): Promise<string[][]> {
  const accepts = await dlogOf(version);
  const lines = [['status', '--kube', '--cluster', 'a']];
  for (const [name, flags] of await dlogFlags(version)) {
    const command = [...name.split(' '), ...(OPERANDS[name] ?? [])];
    // Otherwise none of its lines would be compared.
    assert.ok(accepts(command), `OPERANDS lacks what dlog ${name} needs`);
    lines.push(command, ['help', ...name.split(' ')]);
    for (const flag of flags)
      for (const along of ALONG) {
        const taken = usesOf(flag, (use) => accepts([...command, ...along, ...use]));
        lines.push(...taken.map((use) => [...command, ...along, ...use]));
        if (taken[0] === undefined) continue;
        lines.push([...taken[0], ...along, ...command]);
        break;
      }
  }
  return lines.filter(accepts);
}

/** The flag alone if that is accepted, otherwise with each accepted value. */
const usesOf = (flag: string, accepts: Accepts): string[][] =>
  accepts([flag])
    ? [[flag]]
    : [...VALUES, ...(flag === '--from' ? [BUCKET] : [])].map((value) => [flag, value]).filter(accepts);

export async function startOf(version: Version): Promise<Accepts> {
  const defineFlags: () => Command = await exported(version, 'defineFlags');
  const quiet = { outputError: () => {} };
  return (args) =>
    succeeds(() => defineFlags().exitOverride().configureOutput(quiet).parse(args, { from: 'user' }));
}

/** Command lines of `npm start` that the version accepts. */
export async function startLines(version: Version): Promise<string[][]> {
  const usage: string = (await exported(version, 'defineFlags'))().helpInformation();
  const flags = (usage.match(/(?<=^ +)--[\w-]+/gm) ?? []).filter((flag) => flag !== '--help');
  const accepts = await startOf(version);
  return flags.flatMap((flag) => usesOf(flag, accepts));
}
