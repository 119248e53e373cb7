// A bucket that is slow, fails, goes away, and carries out requests late or twice, also after their sender has died.

import { LoggerError } from '../../../src/common/errors.ts';
import type { Store } from '../../../src/storage/bucket/index.ts';
import { MemoryBucket } from '../../support/memory-bucket.ts';
import type { Owner, World } from '../world.ts';

export const ON_PURPOSE = 'the bucket fails on purpose';

export class SimulatedBucket {
  readonly #world: World;
  /** Without delays and faults, for the checks. */
  readonly memory = new MemoryBucket();
  /** Of each fault in each request. */
  faultChance = 0.01;
  awayUntilMs = 0;
  /** Called when an object has arrived, before its sender knows. */
  onPut: (key: string, sender: Owner) => void = () => {};
  onError: (error: Error) => void = () => {};

  constructor(world: World) {
    this.#world = world;
  }

  storeOf(url: string, owner: Owner): Store {
    const store = this.memory.stores(url);
    const list = (folder: string, recursive?: boolean) =>
      this.#request(owner, async () => {
        const names: string[] = [];
        for await (const name of store.list(folder, recursive)) names.push(name);
        return names;
      });
    return {
      url,
      put: (key, bytes) => {
        const sent = Buffer.from(bytes);
        return this.#request(owner, () => store.put(key, sent).then(() => this.onPut(key, owner)));
      },
      get: (key, range) => this.#request(owner, () => store.get(key, range)),
      remove: (key) => this.#request(owner, () => store.remove(key)),
      async *list(folder, recursive) {
        yield* (await list(folder, recursive)).toReversed();
      },
    };
  }

  async #request<T>(owner: Owner, run: () => Promise<T>): Promise<T> {
    const world = this.#world;
    const { random } = world;
    const isFaulty = (): boolean => random.chance(this.faultChance);
    const delay = (): number => (isFaulty() ? random.skewed(10, 1500) : random.skewed(0.2, 5));
    const fails = world.now < this.awayUntilMs || isFaulty();
    if (fails ? random.chance(0.5) : isFaulty())
      world.after(random.skewed(1, 3000), null, () => run().catch(this.onError));
    await world.sleep(delay(), null);
    const result = fails ? null : await run();
    await world.sleep(delay(), owner);
    if (fails) throw new LoggerError('bucket-unavailable', ON_PURPOSE);
    return result as T;
  }
}
