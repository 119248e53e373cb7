// Maintenance that the manual describes, on the README's install with local volumes.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe } from 'node:test';
import { runCli } from '../support/cli.ts';
import { eventually, run } from '../support/cluster.ts';
import { assertExactlyOnce, numbersOf } from '../support/kube-numbers.ts';
import { NAME, RECOVERY_MS, RELEASE } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { Maintenance, NEEDS_LAB } from './maintenance.ts';
import { Rules } from './rules.ts';

const PROGRESS = 10;

/** Runs the commands of a section of recover.md, with the names of this installation. */
async function follow(heading: string, names: Record<string, string>): Promise<void> {
  const page = await readFile('docs/how-to/recover.md', 'utf8');
  const section = page.split(/^## /m).find((text) => text.startsWith(`${heading}\n`));
  for (const command of section.match(/(?<=^ *)(kubectl|dlog) .*/gm)) {
    const [program, ...args] = command
      .replace(/(instance=)?distributed-logger/g, (_, label) => (label ? label + RELEASE : NAME))
      .split(' ')
      .map((word) => names[word] ?? word);
    console.log(program, ...args);
    if (program === 'kubectl') await run(program, args);
    else {
      // A reader confirms on the terminal.
      const { code, errors } = await runCli([...args, '--yes']);
      assert.equal(code, 0, errors);
    }
  }
}

describe("the README's install", NEEDS_LAB, () => {
  let maintenance: Maintenance;
  let rules: Rules;
  /** The leader's node, which loses power. */
  let lost: string;
  const step = storySteps(() => maintenance.arena.namespace.diagnose());
  const running = async (component) => (await maintenance.members.list(component)).filter(({ runs }) => runs);

  before(async () => {
    maintenance = await Maintenance.open('local');
    rules = new Rules(maintenance);
  });
  after(() => maintenance?.[Symbol.asyncDispose]());

  async function numbersGoOn(): Promise<void> {
    const { stack } = maintenance.arena;
    await rules.appendsResume();
    const [{ name }] = await running('logger');
    const earlier = await eventually(`${name} serves its log`, RECOVERY_MS, () => stack.log(name));
    const rows = await eventually('the producer goes on', RECOVERY_MS, async () => {
      const now = await stack.log(name);
      return numbersOf(now).length >= numbersOf(earlier).length + PROGRESS ? now : undefined;
    });
    console.log(`messages 1 to ${assertExactlyOnce(new Map([[name, rows]]))}, each once and in order`);
  }

  step('goes on when one node is drained, a second loses power, and the first returns', async () => {
    const { arena } = maintenance;
    // Kubernetes would replace the producer of a lost node only after five minutes.
    const [producer] = await arena.namespace.pods('app.kubernetes.io/component=producer');
    const [drained, leader] = (await running('logger')).filter(({ node }) => node !== producer.spec.nodeName);
    lost = leader.node;
    await arena.lead(leader.name);
    await maintenance.drain(drained.node);
    await rules.linesAreAsPrinted();
    rules.noAppendFailed();
    await maintenance.powerOff(lost);
    await maintenance.uncordon(drained.node);
    await numbersGoOn();
  });

  step("names a lost quorum of Consul, and recovers from it by the manual's steps", async () => {
    const { namespace } = maintenance.arena;
    const [{ name }] = await running('consul');
    const loggers = (await running('logger')).map((logger) => logger.name);
    await maintenance.deleteNode(lost);
    await namespace.kubectl(['delete', 'pvc', `data-${name}`, '--wait=false']);
    await namespace.kubectl(['delete', 'pod', name]);
    // A leader would write the register again by itself.
    await namespace.kubectl(['delete', 'pod', ...loggers]);
    await eventually('dlog health names the page', RECOVERY_MS, async () => {
      const { code, output, errors } = await rules.health();
      assert.equal(code, 1);
      assert.match(output + errors, /consul-servers\.md|a-lost-consul-quorum/);
      console.log(output + errors);
      return true;
    });
    await follow('A lost Consul quorum', { NAMESPACE: namespace.name, POD: loggers[0] });
    await numbersGoOn();
    await maintenance.arena.stack.consulWhole();
    assert.equal((await running('consul')).length, 3);
    await maintenance.client.verify();
  });
});
