// Every branch of the scripts in Consul's pod, under BusyBox as in the public image. `consul` and `curl` are stand-ins, so that
// any version and answer can be tried.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { findBusybox } from '../../scripts/tools/index.ts';
import { serverConfig } from '../../src/tools/local-cluster/consul-server.ts';
import { onlyContainer, spec } from '../support/manifests.ts';
import { render } from '../support/tools.ts';
import { OPEN } from '../support/values.ts';

const NAME = 'distributed-logger-consul';
const WITHOUT = ['1.8.7', '1.14.11', '1.15.2', '1.15.0+ent'];
const WITH = ['1.15.3', '1.15.10', '1.16.0', '1.22.7', '2.0.0'];
const LIFTED = /"server_rejoin_age_max": "876000h"/;

const STAND_INS = {
  consul: `case $1 in
    version) printf 'Consul v%s\\nRevision x\\n' "$VERSION" ;;
    info) printf 'consul:\\n\\tleader = %s\\n\\tserver = true\\n' "$LEADS" ;;
    *) printf '%s\\n' "$@"
      [ -z "$ONE_ROUND" ] || until [ -e ended ]; do :; done
      exit $STATUS
  esac`,
  // With ONE_ROUND, the loop in the background runs once, and `consul` waits for it. Otherwise the loop ends at once.
  // It replaces `sleep`, which some versions of BusyBox have built in.
  pause: `[ -n "$ONE_ROUND" ] || exit 1
    [ -e began ] || { : > began; exit 0; }
    : > ended; exit 1`,
  curl: `case "$*" in
    */v1/status/leader*) printf '"%s"' "$LEADER" ;;
    */v1/operator/raft/configuration*) printf %s "$RAFT" ;;
    */v1/agent/self) echo "$*" >> requests
      for url; do :; done
      host=\${url%%.*}
      eval "peer=\\$PEER_\${host##*-}"
      [ -n "$peer" ] && printf %s "$peer" ;;
    */v1/agent/join/*) echo "$*" >> requests ;;
    *) echo "unexpected request: $*" >&2
  esac`,
};

/** A pod whose user owns the volume, with mode 755, and can write nowhere else. */
async function podOf(t, consul = {}) {
  const { template } = spec(await render({ values: { ...OPEN, consul } }), 'StatefulSet', NAME);
  const root = mkdtempSync(join(tmpdir(), 'distributed-logger-consul-'));
  t.after(() => rmSync(root, { recursive: true }));
  chmodSync(root, 0o755);
  const data = `${root}/consul/data`;
  for (const folder of [data, `${root}/bin`]) mkdirSync(folder, { recursive: true });
  const { runAsUser: uid, runAsGroup: gid } = template.spec.securityContext;
  const user = process.getuid() === 0 ? { uid, gid } : {};
  if (user.uid) chownSync(data, uid, gid);
  // A copy, because that user cannot enter the tools' cache.
  writeFileSync(`${root}/bin/busybox`, readFileSync(await findBusybox()), { mode: 0o755 });
  for (const applet of ['sh', 'grep', 'rm', 'mkdir', 'sha256sum'])
    symlinkSync('busybox', `${root}/bin/${applet}`);
  for (const [name, script] of Object.entries(STAND_INS))
    writeFileSync(`${root}/bin/${name}`, `#!${root}/bin/sh\n${script}`, { mode: 0o755 });
  const exec = (command, variables = {}) => {
    const [shell, ...args] = command.map((word) =>
      word.replace(/(?<![\w/])\/(bin|consul|tmp)\b/g, `${root}$&`).replace(/\bsleep\b/, 'pause'),
    );
    const env = { PATH: `${root}/bin`, HOSTNAME: `${NAME}-0`, POD_NAMESPACE: 'logs', ...variables };
    const { status, stdout, stderr } = spawnSync(shell, args, {
      ...user,
      env,
      cwd: data,
      encoding: 'utf8',
      timeout: 60_000,
    });
    assert.equal(stderr, '');
    return { status, lines: stdout.split('\n').slice(0, -1) };
  };
  return { ...onlyContainer(template), init: template.spec.initContainers[0], data, exec };
}

test('the command lifts the limit on the time off for exactly the versions that have it, and passes its arguments on', async (t) => {
  const { command, exec } = await podOf(t, { replicas: 1 });
  const args = ['-config-dir=x', '-hcl=a { b = "c" }'];
  for (const VERSION of [...WITHOUT, ...WITH]) {
    const lifted = WITH.includes(VERSION) ? ['-hcl=server_rejoin_age_max = "876000h"'] : [];
    const lines = ['agent', ...args, ...lifted];
    assert.deepEqual(exec([...command, ...args], { VERSION }), { status: 0, lines }, VERSION);
  }
});

test("the user's limit is not overridden", async (t) => {
  const { command, exec } = await podOf(t, { replicas: 1, extraConfig: { server_rejoin_age_max: '24h' } });
  assert.deepEqual(exec(command, { VERSION: '1.22.7' }).lines, ['agent']);
});

test('a server joins each of the others, and never itself', async (t) => {
  const { command, exec } = await podOf(t, { replicas: 5 });
  const { lines } = exec(command, { VERSION: '1.14.11', HOSTNAME: `${NAME}-3` });
  const joins = [0, 1, 2, 4].map((index) => `-retry-join=${NAME}-${index}.${NAME}`);
  assert.deepEqual(lines, [
    'agent',
    ...joins,
    '-node-meta=distributed-logger-release:logs/distributed-logger',
  ]);
});

/** What curl prints for /v1/agent/self. */
const peer = (release, address) =>
  `${JSON.stringify({ Meta: { 'distributed-logger-release': release } })} ${address}`;

/** Runs one round of the loop that rejoins. Returns Consul's arguments, and those of each request. */
async function rejoin(t, consul, variables) {
  const { command, data, exec } = await podOf(t, consul);
  writeFileSync(join(data, 'node-id'), 'own-id');
  const { lines } = exec(command, { VERSION: '1.22.7', ONE_ROUND: 'yes', ...variables });
  const file = join(data, 'requests');
  return { lines, requests: existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : [] };
}

test('an unready server joins only the addresses that respond as servers of its own release', async (t) => {
  const own = 'logs/distributed-logger';
  const joined = async (variables) => {
    const { requests } = await rejoin(t, { replicas: 5 }, variables);
    return requests.flatMap(
      (request) => request.match(/(?<=PUT http:\/\/127.0.0.1:8500\/v1\/agent\/join\/).*/) ?? [],
    );
  };
  const peers = {
    PEER_0: peer(own, '10.0.0.10'),
    PEER_2: peer(own, '10.0.0.2'),
    PEER_4: peer(own, 'fd00::4'),
  };
  assert.deepEqual(await joined(peers), ['10.0.0.2', 'fd00::4']);
  const ready = { LEADER: '10.0.0.2:8300', RAFT: '{"ID":"own-id","Voter":true} 200' };
  assert.deepEqual(await joined({ ...peers, ...ready }), []);
  const strangers = {
    PEER_1: peer('other/distributed-logger', '10.0.0.1'),
    PEER_2: peer(`${own}-2`, '10.0.0.2'),
    PEER_3: peer(`my-${own}`, '10.0.0.3'),
    PEER_4: peer(undefined, '10.0.0.4'),
  };
  assert.deepEqual(await joined(strangers), []);
});

test("with ACLs, a server rejoins with a recovery token, which is the user's if there is one", async (t) => {
  const acl = { acl: { managementSecret: { name: 'management' } }, tokenSecret: { name: 'loggers' } };
  const variables = { CONSUL_HTTP_TOKEN: 'secret', PEER_1: peer('logs/distributed-logger', '10.0.0.1') };
  const tokensOf = (requests) => requests.map((request) => /X-Consul-Token: (\S*)/.exec(request)[1]);
  const derived = await rejoin(t, acl, variables);
  const [token] = derived.lines
    .at(-1)
    .match(/(?<=^-hcl=acl { tokens { agent_recovery = ")[0-9a-f]{64}(?=" } }$)/);
  assert.deepEqual(tokensOf(derived.requests), [token, token, token]);
  const other = await rejoin(t, acl, { ...variables, CONSUL_HTTP_TOKEN: 'another' });
  assert.notEqual(tokensOf(other.requests)[0], token);
  for (const name of ['agent_recovery', 'agent_master']) {
    const own = await rejoin(t, { ...acl, extraConfig: { acl: { tokens: { [name]: 'mine' } } } }, variables);
    assert.doesNotMatch(own.lines.join(' '), /agent_recovery/);
    assert.deepEqual(tokensOf(own.requests), ['mine', 'mine', 'mine']);
  }
});

test('the recovery token is found in every form of the acl block that Consul accepts, and may have any character', async (t) => {
  const variables = { PEER_1: peer('logs/distributed-logger', '10.0.0.1') };
  const token = "a'b$$c$(POD_IP)";
  const forms = [
    [null, ''],
    [[{ tokens: [{ agent_recovery: token }] }], token],
  ];
  for (const [acl, expected] of forms) {
    const { requests } = await rejoin(t, { extraConfig: { acl } }, variables);
    assert.equal(/X-Consul-Token: (\S*)/.exec(requests[0])[1], expected);
  }
  const { command } = await podOf(t, { extraConfig: { acl: { tokens: { agent_recovery: token } } } });
  assert.doesNotMatch(command.join(' '), /\$[$(]/, 'Kubernetes would expand it');
});

test('a server reads the files that -config-dir would, in its order, except join.json', async (t) => {
  const { command, args, data, exec } = await podOf(t, { replicas: 1 });
  const config = join(data, '../config');
  mkdirSync(config);
  for (const name of ['values.json', 'server.json', 'join.json', 'own.hcl', 'ca.pem'])
    writeFileSync(join(config, name), '');
  const files = ['own.hcl', 'server.json', 'values.json'].map((name) => `-config-file=${config}/${name}`);
  assert.deepEqual(exec([...command, ...args], { VERSION: '1.14.11' }).lines, ['agent', ...args, ...files]);
  assert.doesNotMatch(args.join(' '), /-config-dir/);
});

test('the folder for /tmp is writable, also if the kubelet created it earlier, and keeps its files', async (t) => {
  for (const wasCreated of [false, true]) {
    const { init, volumeMounts, data, exec } = await podOf(t);
    const { subPath } = volumeMounts.find(({ mountPath }) => mountPath === '/tmp');
    if (wasCreated) mkdirSync(join(data, subPath), 0o555);
    assert.equal(exec(init.command).status, 0);
    assert.equal(exec(['/bin/sh', '-c', `echo saved > /consul/data/${subPath}/backup.snap`]).status, 0);
    assert.equal(exec(init.command).status, 0);
    assert.equal(readFileSync(join(data, subPath, 'backup.snap'), 'utf8'), 'saved\n');
  }
});

test('a stopping server only hands its leadership over, and never leaves', async (t) => {
  const { lifecycle, exec } = await podOf(t);
  const { command } = lifecycle.preStop.exec;
  const handedOver = { status: 0, lines: ['operator', 'raft', 'transfer-leader'] };
  assert.deepEqual(exec(command, { LEADS: 'false' }), { status: 0, lines: [] });
  assert.deepEqual(exec(command, { LEADS: 'true' }), handedOver);
  assert.deepEqual(exec(command, { LEADS: 'true', STATUS: '1' }), handedOver, 'before 1.15');
});

test('a server is ready when it knows a leader and has its vote', async (t) => {
  const { readinessProbe, data, exec } = await podOf(t);
  writeFileSync(join(data, 'node-id'), 'own-id');
  const isReady = (LEADER, RAFT) => exec(readinessProbe.exec.command, { LEADER, RAFT }).status === 0;
  const raft = (...own) => `${JSON.stringify({ Servers: [...own, { ID: 'other', Voter: true }] })} 200`;
  const leader = '10.0.0.1:8300';
  assert.equal(isReady(leader, raft({ ID: 'own-id', Voter: true })), true);
  assert.equal(isReady('', raft({ ID: 'own-id', Voter: true })), false);
  assert.equal(isReady(leader, raft({ ID: 'own-id', Voter: false })), false);
  assert.equal(isReady(leader, raft()), false);
  assert.equal(isReady(leader, 'No cluster leader 500'), false);
  assert.equal(isReady(leader, 'Permission denied 403'), true);
});

test('the servers of npm start get the setting from 1.15.3 on', () => {
  for (const text of [...WITHOUT, ...WITH]) {
    const [major = 0, minor = 0] = text.split('.').map(Number);
    const ports = { http: 1, rpc: 2, serf: 3 };
    const shape = {
      name: 'a',
      directory: 'a',
      ports,
      serfPorts: [3],
      version: { major, minor, text },
      extra: {},
    };
    assert.equal(LIFTED.test(serverConfig(shape)), WITH.includes(text), text);
  }
});
