// A series of faults with the real check of the lines. Only Kubernetes and the logger are stand-ins.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Installations } from '../../faults/installations.ts';
import { assertAsPrinted, Lines, Tally } from '../../support/kube-lines.ts';
import { RECOVERY_MS } from '../../support/kube-stack.ts';
import { recordOf } from '../../support/printers.ts';

/** Its one pod prints a line whenever it is asked for its last. */
class StandIn {
  linesToLose = 0;
  isWhole = true;
  isRemoved = false;
  readonly #stored: string[] = [];
  readonly #view = new Tally();
  #printed = 0;

  readonly arena = {
    lines: new Lines(
      { loggers: async () => [{ name: 'dlog-0', role: 'leader' }], ask: async (_, path) => this.#read(path) },
      { name: 'lines', kubectl: async () => this.#print() },
    ),
    whole: async () => assert.ok(this.isWhole, 'a logger stays away'),
    namespace: { diagnose: async () => {} },
  };

  readonly views = {
    check: async () => {
      this.#view.expect(await this.arena.lines.printed());
      assertAsPrinted(this.#view.take(), 'the view');
    },
  };

  async [Symbol.asyncDispose]() {
    this.isRemoved = true;
    assert.ok(this.isWhole, 'helm cannot uninstall');
  }

  #print(): string {
    const record = recordOf('json-1', this.#printed++);
    if (this.linesToLose > 0) {
      this.linesToLose -= 1;
    } else {
      this.#stored.push(record);
      this.#view.add(record);
    }
    return record;
  }

  #read(path: string): string {
    const rows = this.#stored.map((value, offset) => JSON.stringify({ offset, value }));
    return rows.slice(Number(/offset=(\d+)/.exec(path)[1])).join('\n');
  }
}

/** Runs four faults, of which the second does `damage`. */
async function runFaults(t, damage: (installation: StandIn) => void) {
  // Each wait for a line ends after one attempt.
  let nowMs = 0;
  t.mock.method(performance, 'now', () => (nowMs += RECOVERY_MS));
  t.mock.method(console, 'log', () => {});
  const opened: StandIn[] = [];
  const installations = new Installations(async () => {
    opened.push(new StandIn());
    return opened.at(-1);
  });
  const results: string[] = [];
  for (const fault of [() => {}, damage, () => {}, () => {}]) {
    const running = installations.use(async (installation) => {
      await installation.arena.whole();
      fault(installation);
      assertAsPrinted(await installation.arena.lines.check());
      await installation.views.check();
    });
    results.push(
      await running.then(
        () => 'green',
        () => 'red',
      ),
    );
  }
  return { results, removed: opened.map(({ isRemoved }) => isRemoved) };
}

const results = ['green', 'red', 'green', 'green'];

test('a planted loss makes exactly one fault red, and the installation stays', async (t) => {
  const outcome = await runFaults(t, (installation) => {
    installation.linesToLose = 1;
  });
  assert.deepEqual(outcome, { results, removed: [false] });
});

test('a loss belongs to its fault also if that fails before it checks the lines', async (t) => {
  const outcome = await runFaults(t, (installation) => {
    installation.linesToLose = 1;
    assert.fail('no new leader');
  });
  assert.deepEqual(outcome, { results, removed: [false] });
});

test('an installation that goes on losing lines is replaced', async (t) => {
  const outcome = await runFaults(t, (installation) => {
    installation.linesToLose = Infinity;
  });
  assert.deepEqual(outcome, { results, removed: [true, false] });
});

test('an installation that stays broken is replaced, even if removing it fails', async (t) => {
  const outcome = await runFaults(t, (installation) => {
    installation.isWhole = false;
    assert.fail('a logger stays away');
  });
  assert.deepEqual(outcome, { results, removed: [true, false] });
});
