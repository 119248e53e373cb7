// The faults share one installation, because installing takes longer than most faults. A failed fault must not fail the next ones, so
// the installation must first prove that it has recovered. Otherwise it is replaced.
import { assertAsPrinted } from '../support/kube-lines.ts';
import { Arena } from './arena.ts';
import { Views } from './views.ts';

export interface Installation extends AsyncDisposable {
  readonly arena: Arena;
  readonly views?: Views;
}

export async function openInstallation({ hasViews }: { hasViews: boolean }): Promise<Installation> {
  await using unlessOpen = new AsyncDisposableStack();
  const arena = unlessOpen.use(await Arena.open());
  const views = hasViews ? unlessOpen.use(await Views.open(arena)) : undefined;
  const cleanup = unlessOpen.move();
  return { arena, views, [Symbol.asyncDispose]: () => cleanup.disposeAsync() };
}

async function assertRecovered({ arena, views }: Installation): Promise<void> {
  await arena.whole();
  // The failed fault may have ended before these checks. What they find belongs to it.
  console.log(`lines of the failed fault: ${JSON.stringify(await arena.lines.check())}`);
  await views?.check().catch(console.log);
  assertAsPrinted(await arena.lines.check());
  await views?.check();
}

export class Installations implements AsyncDisposable {
  readonly #open: () => Promise<Installation>;
  #current: Installation | null = null;
  #hasFailed = false;

  constructor(open: () => Promise<Installation>) {
    this.#open = open;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const current = this.#current;
    this.#current = null;
    await current?.[Symbol.asyncDispose]();
  }

  /** Resolves with an installation that is new, has passed its last test, or has recovered. */
  async ready(): Promise<Installation> {
    if (this.#hasFailed && this.#current !== null) {
      try {
        await assertRecovered(this.#current);
      } catch (error) {
        console.log('The installation has not recovered, and is replaced:', error);
        await this[Symbol.asyncDispose]().catch(console.log);
      }
    }
    this.#hasFailed = false;
    this.#current ??= await this.#open();
    return this.#current;
  }

  /** Runs one test. If it fails, prints the state of the installation. */
  async use(work: (installation: Installation) => Promise<void>): Promise<void> {
    const installation = await this.ready();
    try {
      await work(installation);
    } catch (error) {
      this.#hasFailed = true;
      await installation.arena.namespace.diagnose();
      throw error;
    }
  }
}
