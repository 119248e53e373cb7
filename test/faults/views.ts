// What a team sees of the printing pods must equal what they printed: in `dlog logs`, in `dlog logs -f`, and in the page's stream. The two
// followers run through all faults.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { startCli } from '../support/cli.ts';
import { eventually } from '../support/cluster.ts';
import { assertAsPrinted, type Printed, Tally } from '../support/kube-lines.ts';
import { RECOVERY_MS, RELEASE } from '../support/kube-stack.ts';
import { beginsRestOfTrace, numberOf } from '../support/printers.ts';
import { programFile } from '../support/programs.ts';
import type { Arena } from './arena.ts';
import { createTeam, TICK } from './team.ts';

/** The records that programs print to stdout, one program at a time. */
class View implements Disposable {
  readonly name: string;
  readonly tally = new Tally();
  readonly #ending = new AbortController();

  constructor(name: string) {
    this.name = name;
  }

  [Symbol.dispose](): void {
    this.#ending.abort();
  }

  /** Resolves with the program's exit code. */
  async read(args: readonly string[], environment: object = {}): Promise<number | null> {
    const child = spawn(process.execPath, args, { env: { ...process.env, ...environment } });
    const kill = () => child.kill();
    this.#ending.signal.addEventListener('abort', kill);
    const lines: string[] = [];
    const endRecord = () => this.tally.add(lines.splice(0).join('\n'));
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (line === TICK || numberOf(line) !== null || beginsRestOfTrace(line, lines.at(-1))) endRecord();
      lines.push(line);
    });
    createInterface({ input: child.stderr }).on('line', (line) => console.log(`${this.name}: ${line}`));
    const [code] = await once(child, 'close');
    this.#ending.signal.removeEventListener('abort', kill);
    endRecord();
    return code;
  }
}

export class Views implements AsyncDisposable {
  readonly #arena: Arena;
  readonly #cleanup = new AsyncDisposableStack();
  readonly #stored = this.#cleanup.use(new View('dlog logs'));
  readonly #followed = this.#cleanup.use(new View('dlog logs -f'));
  readonly #stream = this.#cleanup.use(new View("the page's stream"));
  #environment = {};
  /** `dlog logs` has shown the lines before this time. */
  #shownUntil = new Date(0).toISOString();

  private constructor(arena: Arena) {
    this.#arena = arena;
  }

  static async open(arena: Arena): Promise<Views> {
    await using unlessOpen = new AsyncDisposableStack();
    const views = unlessOpen.use(new Views(arena));
    await views.#follow();
    unlessOpen.move();
    return views;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }

  /** Compares what each view has shown since the last check with what the pods have printed. */
  async check(): Promise<void> {
    const { lines } = this.#arena;
    this.#stored.tally.expect(await lines.printed());
    const until = new Date().toISOString();
    // Once the followers have later lines, all those before `until` are stored.
    await this.#followersHave(await lines.printed()).catch(console.log);
    assert.equal(await this.#logs(this.#stored, '--since', this.#shownUntil, '--until', until), 0);
    this.#shownUntil = until;
    const views = [this.#stored, this.#followed, this.#stream];
    const shown = Object.fromEntries(views.map(({ name, tally }) => [name, tally.take()]));
    console.log(JSON.stringify(shown));
    for (const { name } of views) assertAsPrinted(shown[name], name);
  }

  get #release(): string {
    return `--release=${this.#arena.namespace.name}/${RELEASE}`;
  }

  #logs(view: View, ...flags: readonly string[]): Promise<number | null> {
    return view.read(
      [programFile('cli'), 'logs', this.#release, '-A', '--plain', ...flags],
      this.#environment,
    );
  }

  async #follow(): Promise<void> {
    this.#environment = { DLOG_TOKEN: await createTeam(this.#arena, this.#cleanup) };
    void this.#logs(this.#followed, '-f');
    const page = startCli(['page', '--kube', this.#release], this.#environment);
    this.#cleanup.defer(async () => void (await page.interrupt()));
    const address = await eventually(
      'dlog page listens',
      RECOVERY_MS,
      async () => page.lines[0] ?? assert.fail(page.errors()),
    );
    void this.#stream.read([`${import.meta.dirname}/page-stream.ts`, address]);
    await this.#followersHave(await this.#arena.lines.printed());
  }

  async #followersHave(printed: Printed): Promise<void> {
    const followers = [this.#followed, this.#stream];
    for (const { tally } of followers) tally.expect(printed);
    for (const { name, tally } of followers)
      await eventually(`${name} has every line`, RECOVERY_MS, async () => tally.missing === 0 || undefined);
  }
}
