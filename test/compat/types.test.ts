// Programs keep compiling: the compiler compares the client's types with those of the last release.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { lastRelease } from '../support/releases.ts';
import { lostIn } from './breaks.ts';
import { TODAY } from './versions.ts';

const INDEX = 'src/client/index.ts';
/** Types that may only widen: what programs pass to the client, and sets of codes. The others are results. */
const GIVEN = /Options$|^(Sendable|RecordToSend|Dial|ClientErrorCode|RetryReason|Outcome)$/;
const CLASSES = ['Producer', 'LogClient', 'ClientError'];

/** `Wider` compiles only if its first type is assignable to its second. */
const PRELUDE = `type Wider<A extends B, B> = [A, B];
type Arguments<T> = { [K in keyof T]: T[K] extends (...all: infer A) => unknown ? A : unknown };
/** Later versions may add words to any set of words. */
type Loose<T> = T extends string ? string : T extends Uint8Array | bigint ? T : T extends object ? { [K in keyof T]: Loose<T[K]> } : T;
`;

const last = await lastRelease();
const client = await last.client();

/** The type of a released class, without the methods that breaks.ts lists. */
function keptOf(name: string): string {
  const isLost = (method: string) =>
    lostIn('packageParts').some((pattern) => pattern.test(`${name}.${method}`));
  const lost = Object.getOwnPropertyNames(client[name].prototype).filter(isLost);
  return `Omit<Old.${name}, ${JSON.stringify(lost)}[number]>`;
}

function checkOf(name: string, isType: boolean): string {
  const [old, now] = [`Old.${name}`, `Now.${name}`];
  if (CLASSES.includes(name))
    return `Wider<Arguments<${keptOf(name)}>, Pick<Arguments<${now}>, keyof ${keptOf(name)}>>`;
  if (!isType) return `typeof ${now}`;
  // A callback of an old program is given today's values, so its option is compared by name only.
  const passed = /Options$/.test(name) ? `Wider<Omit<${old}, 'onRetry'>, ${now}>` : `Wider<${old}, ${now}>`;
  return `[Wider<keyof ${old}, keyof ${now}>, ${GIVEN.test(name) ? passed : `Wider<${now}, Loose<${old}>>`}]`;
}

test("the client's exports have the members of the last release, and take the same arguments", async (t) => {
  // Inside the checkout, so that the compiler finds Node's types.
  const directory = await mkdtemp(join(last.directory, '../types-'));
  t.after(() => rm(directory, { recursive: true }));
  const index = join(last.directory, INDEX);
  const lists = [...(await readFile(index, 'utf8')).matchAll(/export (type )?\{(.*?)\}/gs)];
  const checks = lists.flatMap(([, allTypes, list = '']) =>
    [...list.matchAll(/(type )?(\w+)/g)].map(
      ([, type, one = '']) => `export type Of${one} = ${checkOf(one, (allTypes ?? type) !== undefined)};`,
    ),
  );
  assert.ok(checks.length > CLASSES.length);
  const imports = `import type * as Old from '${index}';\nimport type * as Now from '${join(TODAY.directory, INDEX)}';\n`;
  await writeFile(join(directory, 'checks.ts'), imports + PRELUDE + checks.join('\n'));
  // No import leads the compiler to the declarations that extend Node's types.
  const include = ['*.ts', join(TODAY.directory, 'src/common/lib/*.d.ts')];
  const settings = { extends: join(TODAY.directory, 'tsconfig.json'), include };
  await writeFile(join(directory, 'tsconfig.json'), JSON.stringify(settings));
  const tsc = join(TODAY.directory, 'node_modules/typescript/bin/tsc');
  await promisify(execFile)(process.execPath, [tsc, '--project', directory]).catch(({ stdout }) =>
    assert.fail(stdout),
  );
});
