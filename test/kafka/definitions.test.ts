// Compares src/interfaces/kafka with Kafka's own client: the tables of fields with its message definitions, and the recorded encodings, which
// the unit tests use, with what its classes make of the samples now. `node test/kafka/definitions.test.ts --write` records new ones.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { before, describe, test } from 'node:test';
import { unzipSync } from 'fflate';
import { findJava, kafkaClientJar, kafkaJars } from '../../scripts/tools/index.ts';
import type { Api, Field, Fields } from '../../src/interfaces/kafka/wire/fields.ts';
import { APIS, type ApiName } from '../../src/interfaces/kafka/wire/schema.ts';
import { samples } from '../support/kafka-messages.ts';

const RECORDED = 'test/unit/interfaces/kafka/wire/java-encodings.txt';
const JAVA_TIMEOUT_MS = 120_000;

/** A field in Kafka's message definitions. Ranges of versions are written `2`, `2-5`, `2+` or `none`. */
interface Definition {
  readonly name: string;
  readonly type: string;
  readonly versions: string;
  readonly nullableVersions?: string;
  readonly taggedVersions?: string;
  readonly flexibleVersions?: string;
  readonly tag?: number;
  readonly default?: string | number | boolean;
  readonly fields?: readonly Definition[];
}

interface MessageDefinition {
  readonly apiKey: number;
  readonly validVersions: string;
  readonly flexibleVersions: string;
  readonly latestVersionUnstable?: boolean;
  readonly fields: readonly Definition[];
  /** Structs that several fields have as their type. */
  readonly commonStructs?: readonly Definition[];
}

function range(versions = 'none'): readonly [number, number] {
  if (versions === 'none') return [Infinity, -Infinity];
  const [first = '', last] = versions.split('-');
  return [Number.parseInt(first, 10), first.endsWith('+') ? Infinity : Number(last ?? first)];
}
const isIn = (version: number, versions: string | undefined): boolean => {
  const [first, last] = range(versions);
  return first <= version && version <= last;
};

/** A line for each field of one version: its path, type, tag, and whether it may be null; then its default. */
const theirLines = (
  { fields, commonStructs = [] }: Pick<MessageDefinition, 'fields' | 'commonStructs'>,
  version: number,
  path = '',
): string[] =>
  fields
    .filter(({ versions }) => isIn(version, versions))
    .flatMap((field) => {
      const name = path + (field.name[0] ?? '').toLowerCase() + field.name.slice(1);
      assert.equal(field.flexibleVersions, undefined, `${name} is not flexible when its message is`);
      const common = commonStructs.find((struct) => struct.name === field.type.replace('[]', ''));
      const inner = field.fields ?? common?.fields;
      const type = inner === undefined ? field.type : field.type.startsWith('[]') ? '[]' : 'struct';
      const tag = isIn(version, field.taggedVersions) ? field.tag : null;
      const line = lineOf(name, type, tag ?? null, isIn(version, field.nullableVersions));
      const others = theirLines({ fields: inner ?? [], commonStructs }, version, `${name}.`);
      return [`${line} ${String(defaultOf(field))}`, ...others];
    });

function defaultOf({ type, default: value }: Definition): unknown {
  if (type === 'string') return value === 'null' ? null : (value ?? '');
  if (type === 'bool') return value === true || value === 'true';
  return /^u?int/.test(type) ? Number(value ?? 0) : '';
}

const ourLines = (fields: Fields, version: number, path = ''): string[] =>
  Object.entries(fields)
    .filter(([, { since, until }]) => since <= version && version <= until)
    .flatMap(([name, field]) => {
      const inner = field.element ?? field;
      const type = field.element === null ? typeOf(field) : `[]${typeOf(inner).replace('struct', '')}`;
      const line = lineOf(path + name, type, field.tag, field.nullableSince <= version);
      const initial = /^(u?int|bool|string)/.test(type) ? field.default : '';
      return [`${line} ${String(initial)}`, ...ourLines(inner.fields, version, `${path}${name}.`)];
    });

const typeOf = ({ kind }: Field): string => (kind === 'bigint64' ? 'int64' : kind);
const lineOf = (name: string, type: string, tag: number | null, isNullable: boolean): string =>
  `${name} ${type}${tag === null ? '' : ` tag ${tag}`}${isNullable ? ' or null' : ''}`;

describe("Kafka's definitions", () => {
  let files: Record<string, Uint8Array>;
  const definitionOf = (name: string): MessageDefinition => {
    const text = Buffer.from(files[`common/message/${name}.json`] ?? []).toString('utf8');
    return JSON.parse(text.replace(/^ *\/\/.*$/gm, '')) as MessageDefinition;
  };

  before(async () => {
    const jar = readFileSync(await kafkaClientJar());
    files = unzipSync(jar, { filter: ({ name }) => name.startsWith('common/message/') });
  });

  for (const [name, api] of Object.entries(APIS) as [ApiName, Api][])
    test(`${name} has their key, versions and fields`, () => {
      const request = definitionOf(`${name}Request`);
      const response = definitionOf(`${name}Response`);
      const [min, max] = range(request.validVersions);
      const first = name === 'Produce' ? 0 : min;
      const last = request.latestVersionUnstable ? max - 1 : max;
      assert.deepEqual([api.key, ...api.versions], [request.apiKey, first, last]);
      assert.equal(api.flexibleSince, range(request.flexibleVersions)[0]);
      for (let version = first; version <= last; version += 1) {
        assert.deepEqual(ourLines(api.request, version), theirLines(request, version));
        assert.deepEqual(ourLines(api.response, version), theirLines(response, version));
      }
    });
});

test("Kafka's classes encode the samples as recorded", async () => {
  const lines = samples().map(
    ({ direction, name, version, message }) => `${direction} ${name} ${version} ${toJson(message)}`,
  );
  const parameters = ['-cp', `${await kafkaJars()}/*`, 'test/kafka/Encode.java'];
  const { stdout, stderr } = spawnSync(await findJava(), parameters, {
    input: lines.join('\n'),
    encoding: 'utf8',
    timeout: JAVA_TIMEOUT_MS,
  });
  assert.equal(stderr, '');
  if (process.argv.includes('--write')) writeFileSync(RECORDED, stdout);
  assert.equal(readFileSync(RECORDED, 'utf8'), stdout);
});

/** Buffers as base64, and producer ids with all their digits. */
const toJson = (message: unknown): string =>
  JSON.stringify(message, (_name, value) => {
    if (typeof value === 'bigint') return `bigint:${value}`;
    return value?.type === 'Buffer' ? Buffer.from(value.data).toString('base64') : value;
  }).replace(/"bigint:(\d+)"/g, '$1');
