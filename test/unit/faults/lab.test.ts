// The scripts of test/lab, as far as they work without a cluster. Each run gets temporary folders and a PATH without any program that
// could change the machine, so even a broken guard starts nothing.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { eventually } from '../../support/eventually.ts';

const LAB = 'test/lab/lab';
const HARMLESS = ['awk', 'bash', 'cat', 'df', 'dirname', 'grep', 'sleep', 'tail'];
const TIMEOUT_MS = 60_000;

function machine(t, programs = HARMLESS) {
  const root = mkdtempSync(join(tmpdir(), 'distributed-logger-lab-'));
  t.after(() => rmSync(root, { recursive: true, maxRetries: 5 }));
  const env = { PATH: join(root, 'path'), LAB_CACHE: join(root, 'cache'), LAB_STATE: join(root, 'state') };
  mkdirSync(env.PATH);
  for (const name of programs) {
    const found = ['/usr/bin', '/bin'].map((folder) => join(folder, name)).find(existsSync);
    symlinkSync(found, join(env.PATH, name));
  }
  const run = (program: string, words: string[], more = {}) =>
    spawnSync(program, words, { env: { ...env, ...more }, encoding: 'utf8', timeout: TIMEOUT_MS });
  return {
    root,
    env,
    run,
    write(path: string, text = '') {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text, { mode: 0o755 });
    },
    /** The output of a function of needs.sh. */
    ask(...words: string[]) {
      const sources = 'source $here/parts/common.sh; source $here/parts/needs.sh';
      const script = `set -euo pipefail; here=test/lab; ${sources}; "$@"`;
      const { status, stdout, stderr } = run('bash', ['-c', script, 'bash', ...words]);
      assert.equal(status, 0, stderr);
      return stdout;
    },
  };
}

describe('the lab', { skip: process.platform !== 'linux' && 'it runs only on Linux' }, () => {
  test('without consent, it says what it would change and how long it takes, and refuses', (t) => {
    const { run } = machine(t);
    const lines = [
      'lab install',
      'lab build',
      'lab image a:1 .',
      'lab skaffold',
      'engine node-image node:26',
    ];
    for (const line of lines) {
      const [program, ...words] = line.split(' ');
      const { status, stderr } = run(`test/lab/${program}`, words);
      assert.equal(status, 1, line);
      assert.match(stderr, /installs Debian packages.*stops .* services.*routes.*\d+ minutes/s, line);
      assert.match(stderr, /nothing was changed.*LAB_DISPOSABLE=yes/, line);
    }
    assert.match(run(LAB, ['build'], { LAB_DISPOSABLE: 'no' }).stderr, /nothing was changed/);
  });

  test('.ci/run keeps a refusal, also as root', (t) => {
    const tools = ['mktemp', 'pgrep', 'rm', 'sort', 'tee', 'timeout', 'touch', 'env'];
    const { root, run, write } = machine(t, [...HARMLESS, ...tools]);
    cpSync('.ci', join(root, '.ci'), { recursive: true });
    for (const stub of ['path/git', 'path/curl', 'path/npm', 'path/renice', 'path/node'])
      write(stub, '#!/bin/sh\n');
    write(LAB, '#!/bin/sh\necho "$1" >>calls\n');
    const callsWith = (LAB_DISPOSABLE) => {
      write('calls');
      const { status, stderr } = run(join(root, '.ci/run'), [], { LAB_DISPOSABLE });
      assert.equal(status, 0, stderr);
      return readFileSync(join(root, 'calls'), 'utf8');
    };
    assert.equal(callsWith('no'), 'check\n');
    assert.match(callsWith('yes'), /^build$.*^up$/ms);
  });

  test('every command but three harmless ones asks for consent', () => {
    const unguarded = ['lab', 'engine'].flatMap((name) => {
      const script = readFileSync(`test/lab/${name}`, 'utf8');
      return [...script.matchAll(/^ {2}([a-z-]+):[^)\n]*\)\s+(?!\s|with_consent|usage)/gm)];
    });
    assert.deepEqual(
      unguarded.map(([, command]) => command),
      ['check', 'env', 'volumes'],
    );
  });

  test('the check names all that is missing, and a build with consent stops at it', (t) => {
    const { run } = machine(t);
    for (const command of ['check', 'build']) {
      const { status, stderr } = run(LAB, [command], { LAB_DISPOSABLE: 'yes' });
      assert.equal(status, 1);
      for (const name of ['apt-get', 'nsenter', 'npm'])
        assert.ok(stderr.includes(`- ${name} on PATH\n`), stderr);
      assert.equal(stderr.includes('- root\n'), process.getuid() !== 0);
      assert.doesNotMatch(stderr, /command not found/);
    }
  });

  test('it accepts cgroup v1 and v2, and names their missing controllers', (t) => {
    const { root, write, ask } = machine(t);
    write('v2/cgroup.controllers', 'cpuset memory pids\n');
    assert.match(ask('missing_control_groups', `${root}/v2`), /v2 in .*: cpu io\n$/);
    write('v2/cgroup.controllers', 'cpuset cpu io memory hugetlb pids rdma misc\n');
    assert.equal(ask('missing_control_groups', `${root}/v2`), '');
    write('v1/unified/cgroup.controllers');
    for (const name of ['cpu', 'cpuacct', 'cpuset', 'devices', 'freezer', 'memory'])
      write(`v1/${name}/cgroup.procs`);
    assert.match(ask('missing_control_groups', `${root}/v1`), /: blkio pids\n$/);
    for (const name of ['blkio', 'pids']) write(`v1/${name}/cgroup.procs`);
    assert.equal(ask('missing_control_groups', `${root}/v1`), '');
  });

  test('LAB_KUBERNETES takes a full version, and a node restarts only with that of its cluster', (t) => {
    const { run, write } = machine(t);
    const check = (LAB_KUBERNETES) => run(LAB, ['check'], { LAB_KUBERNETES }).stderr;
    assert.match(check('1.29'), /a full version in LAB_KUBERNETES.*'1\.29'/);
    assert.doesNotMatch(check('1.29.4'), /LAB_KUBERNETES/);
    write('state/version', '1.29.4\n');
    const script = 'here=test/lab; source $here/parts/common.sh; source $here/parts/cluster.sh';
    const restart = (env) => run('bash', ['-c', `${script}; check_cluster_version; echo $kubernetes`], env);
    assert.match(restart({}).stdout, /cache\/kubernetes-1\.29\.4\n$/);
    assert.match(restart({ LAB_KUBERNETES: '1.34.3' }).stderr, /runs Kubernetes 1\.29\.4, not 1\.34\.3/);
  });

  test('it needs Debian 12, and takes the mirror from apt', (t) => {
    const { root, write, ask } = machine(t);
    write('ubuntu', 'VERSION_CODENAME=noble\n');
    assert.match(ask('missing_system', `${root}/ubuntu`), /Debian 12/);
    write('debian', 'VERSION_CODENAME=bookworm\n');
    assert.match(ask('missing_system', `${root}/debian`), /a source of apt/);
    write('path/apt-get', '#!/bin/sh\necho http://127.0.0.1/first/; echo http://127.0.0.1/second/');
    assert.equal(ask('debian_mirror'), 'http://127.0.0.1/first\n');
    write('mirrors', '# of the cloud\nhttp://127.0.0.1/listed\tpriority:1\n');
    write('path/apt-get', `#!/bin/sh\necho mirror+file:${root}/mirrors/`);
    assert.equal(ask('debian_mirror'), 'http://127.0.0.1/listed\n');
  });

  test('the volume provisioner outlives an absent API server', async (t) => {
    const { root, env, write } = machine(t, [...HARMLESS, 'chmod', 'mkdir']);
    const kubectl = `#!/bin/sh
      [ -e ${root}/failed ] || { : >${root}/failed; exit 1; }
      [ "$2" != pvc ] || printf '%s\\n' '999 logs other 8Gi missing' '1234 logs data 8Gi standard'
      [ "$1" != apply ] || cat >>${root}/applied`;
    write('cache/bin/kubectl', kubectl);
    write('applied');
    const provisioner = spawn(LAB, ['volumes'], { env, stdio: 'ignore', detached: true });
    const ended = once(provisioner, 'exit');
    try {
      const isApplied = () =>
        readFileSync(`${root}/applied`, 'utf8').includes('{namespace: logs, name: data}');
      await eventually('it applies a volume', () => isApplied() || provisioner.exitCode !== null, TIMEOUT_MS);
      assert.equal(provisioner.exitCode, null);
      assert.ok(existsSync(`${env.LAB_STATE}/volumes/1234`));
      assert.ok(!existsSync(`${env.LAB_STATE}/volumes/999`));
    } finally {
      if (provisioner.exitCode === null) process.kill(-provisioner.pid, 'SIGKILL');
      await ended;
    }
  });

  test("`install` has the README's commands", () => {
    const script = readFileSync('test/lab/parts/install.sh', 'utf8').replace('upgrade --install', 'install');
    const commands = readFileSync('README.md', 'utf8').match(/^(kubectl config|helm install) .*/gm);
    assert.equal(commands.length, 2);
    for (const command of commands) assert.ok(script.includes(`  ${command}\n`), command);
  });
});
