// Looks up the field names of a line among a few fixed names. V8's Map and Set first intern each new text that they are asked for, which
// takes a quarter of the time to parse a line of JSON.

const SLOTS = 1024;

const slotOf = (name: string): number =>
  (31 * name.length + 67 * name.charCodeAt(0) + name.charCodeAt(name.length - 1)) & (SLOTS - 1);

interface Link<Value> {
  readonly name: string;
  readonly value: Value;
  readonly next: Link<Value> | null;
}

export class NameTable<Value> {
  readonly #slots: (Link<Value> | null)[] = Array.from({ length: SLOTS }, () => null);

  /** It hides an earlier value of the name. */
  set(name: string, value: Value): void {
    this.#slots[slotOf(name)] = { name, value, next: this.#slots[slotOf(name)] ?? null };
  }

  get(name: string): Value | undefined {
    for (let link = this.#slots[slotOf(name)]; link; link = link.next)
      if (link.name === name) return link.value;
    return undefined;
  }
}
