// The documented commands of Docker Compose, on a copy of the project. The steps run in order and share one stack.
import assert from 'node:assert/strict';
import { after, before, describe } from 'node:test';
import { eventually } from '../support/cluster.ts';
import { RECOVERY_MS } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { type Command, documented, UserProject } from '../support/user-project.ts';

const PAGE = 'docs/reference/start.md';
const APIS = {
  'logger-0': 'http://127.0.0.1:8081',
  'logger-1': 'http://127.0.0.1:8082',
  'logger-2': 'http://127.0.0.1:8083',
};
const EDITED = 'src/logger/printer.ts';
const TYPO = '\nconst typo = ;\n';

const get = (url: string) => fetch(url, { signal: AbortSignal.timeout(10_000) });
const statusOf = async (id: string) => (await get(`${APIS[id]}/api/v1/status`)).json();

/** The leader, once all these loggers follow it. */
const leaderOf = (ids = Object.keys(APIS)) =>
  eventually(`${ids} follow one of them`, RECOVERY_MS, async () => {
    const all = await Promise.all(ids.map(statusOf));
    const leader = all.find(({ role }) => role === 'leader');
    return leader && all.every((status) => status.leader?.id === leader.id) ? leader : undefined;
  });

async function storedValues(): Promise<string[]> {
  const { id } = await leaderOf();
  const text = await (await get(`${APIS[id]}/api/v1/log?offset=0&limit=10000`)).text();
  return text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line).value);
}

describe('docker compose', () => {
  let project: UserProject;
  let terminal: Command;
  let lastNumber = 0;
  let stored: string[];
  const step = storySteps(async () => console.log(terminal?.lastOutput));

  /** Waits until the leader of these loggers prints a message that is newer than all before. */
  async function printsMessages(ids?: string[]): Promise<string> {
    const from = terminal.output.length;
    return eventually('the leader prints a new message', RECOVERY_MS, async () => {
      const { id } = await leaderOf(ids);
      const lines = terminal.output
        .slice(from)
        .matchAll(new RegExp(`${id}\\S* +\\| .*Received Message: (\\d+)`, 'g'));
      const newest = Math.max(...Array.from(lines, ([, number]) => Number(number)));
      if (newest <= lastNumber) return undefined;
      lastNumber = newest;
      return id;
    });
  }

  async function failOver(verb: 'stop' | 'kill'): Promise<void> {
    const { id } = await leaderOf();
    await project.run(`docker compose ${verb} ${id}`);
    await printsMessages(Object.keys(APIS).filter((other) => other !== id));
    await project.run(`docker compose start ${id}`);
    await printsMessages();
  }

  before(async () => {
    project = await UserProject.copy();
  });
  after(async () => {
    await project?.run('docker compose down --volumes');
    await project?.[Symbol.asyncDispose]();
  });

  step('starts a leader that prints the producer’s messages', async () => {
    await project.run(await documented(PAGE, 'docker compose up --build --detach'));
    terminal = project.start(await documented(PAGE, 'docker compose logs --follow'));
    await printsMessages();
  });

  step('another logger prints them after the leader is stopped', () => failOver('stop'));

  step('another logger prints them after the leader is killed', () => failOver('kill'));

  step('they continue through a restart of Consul, which can elect a leader again', async () => {
    await project.run('docker compose restart consul');
    await printsMessages();
    await failOver('kill');
  });

  step('two loggers elect a leader through a new container of Consul', async () => {
    const { id } = await leaderOf();
    await project.run('docker compose rm --stop --force consul');
    await project.run(`docker compose kill ${id}`);
    await project.run('docker compose up --detach consul');
    await printsMessages(Object.keys(APIS).filter((other) => other !== id));
    await project.run(`docker compose start ${id}`);
    await printsMessages();
  });

  step('the log has every number once, in order', async () => {
    stored = await storedValues();
    assert.deepEqual(
      stored,
      stored.map((_, index) => `Message: ${index + 1}`),
    );
    assert.ok(stored.includes(`Message: ${lastNumber}`));
  });

  step('a typo fails the build, and the stack keeps running', async () => {
    await project.edit(EDITED, (text) => text.replaceAll('`Received ', '`Edited ') + TYPO);
    const build = project.start('docker compose up --build --detach');
    assert.notEqual(await build.ended, 0);
    assert.ok(build.output.includes(EDITED), build.lastOutput);
    await printsMessages();
  });

  step('the mended edit runs, on the same log', async () => {
    await terminal.pressCtrlC();
    await project.edit(EDITED, (text) => text.replace(TYPO, ''));
    terminal = project.start(await documented('README.md', 'docker compose up --build'));
    await terminal.prints(/Edited Message: \d+/);
    assert.deepEqual((await storedValues()).slice(0, stored.length), stored);
  });

  step('Ctrl-C stops every container, and `down` removes them with the logs', async () => {
    const volumes = () => project.run('docker volume ls --quiet --filter name=distributed-logger-test');
    await terminal.pressCtrlC();
    assert.equal((await project.run('docker compose ps --quiet')).trim(), '');
    assert.notEqual(await volumes(), '');
    await project.run(await documented(PAGE, 'docker compose down --volumes'));
    assert.equal((await project.run('docker compose ps --all --quiet')).trim(), '');
    assert.equal(await volumes(), '');
  });
});
