// Java's client and librdkafka read on while their token expires again and again, with the settings of docs/reference/kafka.md.
import assert from 'node:assert/strict';
import { mkdir, readdir, readFile, rename, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { buildJava, findJava, findPython, kafkaForPython, kafkaJars } from '../../scripts/tools/index.ts';
import { send } from '../support/api.ts';
import { testConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { claimsOf, jwtOf } from '../support/jwt.ts';
import { Loggers } from '../support/loggers.ts';
import { RbacDouble } from '../support/rbac.ts';
import { sourceOf, startProgram, temporaryDirectory } from './programs.ts';
import { JVM_OPTIONS } from './tool.ts';

const LIFE_S = 15;
/** The API server's is a minute. */
const LEEWAY_S = 3;
const ROTATIONS = 4;
const DOCUMENTED_FILE = '/var/run/logs/token';

/** As the kubelet does: `token` is a link into `..data`, which is a link to the newest directory. */
async function project(directory: string, sub: string, round: number): Promise<void> {
  const iat = Math.round(Date.now() / 1000);
  await mkdir(join(directory, `..${round}`), { recursive: true });
  const token = jwtOf({ sub, aud: ['distributed-logger'], iat, exp: iat + LIFE_S });
  await writeFile(join(directory, `..${round}`, 'token'), token);
  await symlink(`..${round}`, join(directory, '..next'));
  await rename(join(directory, '..next'), join(directory, '..data'));
  if (round === 0) await symlink('..data/token', join(directory, 'token'));
}

async function documented(language: string, file: string): Promise<string> {
  const page = await readFile(new URL('../../docs/reference/kafka.md', import.meta.url), 'utf8');
  return page.split(`\`\`\`${language}\n`)[1].split('```')[0].replaceAll(DOCUMENTED_FILE, file);
}

/** Only the client and what the manual names, without the broker's libraries. */
async function javaClassPath(): Promise<string> {
  const [classes] = (await buildJava(join(import.meta.dirname, 'clients/Client.java'))).split(':');
  const jars = await kafkaJars();
  const needed = (await readdir(jars)).filter((name) =>
    /^(kafka-clients|slf4j|jose4j|jackson-(databind|core|annotations))-/.test(name),
  );
  return [classes, ...needed.map((name) => join(jars, name))].join(':');
}

test('consumers in a group read every record once across three expiries, and renew on their open connections', async (t) => {
  const [directory, classPath, packages] = [
    await temporaryDirectory(t),
    await javaClassPath(),
    await kafkaForPython(),
  ];
  const reads = ['read topics logs'];
  const rbac = new RbacDouble({
    admin: [...reads, 'produce topics logs', 'get /metrics'],
    java: reads,
    librdkafka: reads,
  });
  const review = rbac.reviewToken.bind(rbac);
  rbac.reviewToken = async (token) => {
    const { sub = token, exp = Number.POSITIVE_INFINITY } = claimsOf(token);
    return Date.now() / 1000 < exp + LEEWAY_S ? review(sub) : null;
  };
  const KUBECONFIG = join(directory, 'kubeconfig');
  using _ = await rbac.serve(KUBECONFIG);
  const loggers = await Loggers.start(t, {
    consulUrls: (await testConsul(t)).urls,
    count: 1,
    kafka: true,
    access: { token: 'admin' },
    environment: { KUBECONFIG, DLOG_KUBERNETES_ACCESS: 'true' },
  });
  const [{ api, kafka }] = loggers.all;
  const headers = { authorization: 'Bearer admin', 'content-type': 'text/plain' };

  const rotate = (round: number) =>
    Promise.all(['java', 'librdkafka'].map((user) => project(join(directory, user), user, round)));
  await rotate(0);
  let rotatedMs = Date.now();
  const forJava = await documented('properties', join(directory, 'java/token'));
  await writeFile(join(directory, 'settings'), `${forJava}security.protocol=SASL_PLAINTEXT\n`);
  const java = [await findJava(), ...JVM_OPTIONS, /-Dorg\S+/.exec(forJava)[0], '-cp', classPath, 'Client'];
  // These tokens are replaced 3 s before their end, not 12 minutes.
  const forPython = (await documented('python', join(directory, 'librdkafka/token'))).replace('+ 30', '+ 2');
  const python = [await findPython(), sourceOf('renewing.py'), kafka, loggers.cluster, forPython];
  const consumers = [];
  // The hook of a program that has failed throws, and would leave the other one running.
  t.after(() => Promise.allSettled(consumers.map(({ running }) => running.stop())));
  consumers.push(
    await startProgram(t, 'Java', [
      'env',
      `SETTINGS=${directory}/settings`,
      ...java,
      'group',
      kafka,
      loggers.cluster,
      'java',
      'classic',
    ]),
    await startProgram(t, 'librdkafka', ['env', `PYTHONPATH=${packages}`, ...python]),
  );

  const written: string[] = [];
  for (let round = 1; round <= ROTATIONS; round += 1) {
    while (Date.now() - rotatedMs < 0.8 * LIFE_S * 1000) {
      written.push(`record-${written.length}`);
      assert.ok((await send(`${api}/api/v1/log`, { headers, body: written.at(-1) })).status < 300);
      await delay(100);
    }
    await rotate(round);
    rotatedMs = Date.now();
  }

  for (const { running, lines } of consumers) {
    const read = () => lines.filter((line) => line.startsWith('read ')).map((line) => line.split(' ').at(-1));
    await eventually('all is read', () => running.hasEnded || read().length >= written.length);
    assert.deepEqual(read(), written);
    assert.equal(running.hasEnded, false);
  }
  const metrics = (await send(`${api}/metrics`, { headers })).text;
  const sum = (pattern: RegExp) => [...metrics.matchAll(pattern)].reduce((all, [, n]) => all + Number(n), 0);
  const connections = sum(/^\w+_kafka_connections(?:_closed_total\S+)? (\d+)/gm);
  const logins = sum(/api="SaslAuthenticate",error="NONE"\S* (\d+)/g);
  // Each client fetches on one connection, and has one to its coordinator.
  assert.ok(logins >= connections + 4 * (ROTATIONS - 1), `${logins} logins on ${connections} connections`);
  assert.equal(sum(/closed_total\{reason="unauthenticated"\S* (\d+)/g), 0);
});
