// The namespaces in which RoleBindings name a subject. They only decide which reviews come first: a binding gives no right here, and an
// authorizer other than RBAC has none.
import type { Binding, Subject } from '../contract/rbac.ts';
import { PARTITIONS_MAX } from '../limits.ts';
import { Lease } from './lease.ts';

/** The pause between two lists, also after a failure: the loggers may lack the right. */
export const BINDINGS_MS = 60_000;
/** A user or group that is bound in more namespaces, such as `system:authenticated`, points to none. */
export const BOUND_MAX = 100;
/** The rest of a longer list is not read. */
const BINDINGS_MAX = 4 * PARTITIONS_MAX;

/** By the name of a user or group. */
type Namespaces = Map<string, string[]>;

export class Bindings {
  readonly #list: () => AsyncIterable<Binding>;
  readonly #lease: Lease<Namespaces>;

  constructor(list: () => AsyncIterable<Binding>, now: () => number) {
    this.#list = list;
    this.#lease = new Lease(now);
  }

  /** Lists the bindings if that is due. Does not reject. */
  refresh(): Promise<void> | null {
    return this.#lease.renew(() => this.#read(), BINDINGS_MS, BINDINGS_MS);
  }

  /** As of the last list, however old. */
  namespacesOf({ user, groups }: Subject): Set<string> {
    const lists = [user, ...groups].map((name) => this.#lease.answer?.get(name) ?? []);
    return new Set(lists.filter(({ length }) => length <= BOUND_MAX).flat());
  }

  async #read(): Promise<Namespaces> {
    const all: Namespaces = new Map();
    let count = 0;
    for await (const { name, namespace } of this.#list()) {
      const known = all.get(name) ?? [];
      if (known.length <= BOUND_MAX && !known.includes(namespace)) all.set(name, known.concat(namespace));
      count += 1;
      if (count === BINDINGS_MAX) break;
    }
    return all;
  }
}
