// What the browser remembers. Choices are cookies, because `dlog page` takes a new port for each run, and local storage belongs to one
// port. Other servers on the host receive those cookies too, so queries and names must stay out of them.
import { signal } from '@preact/signals';

const QUERIES = 'distributed-logger-queries';
const QUERIES_MAX = 30;
const COOKIE_ATTRIBUTES = `path=/; max-age=${365 * 86_400}; samesite=strict`;
/** A cookie then has less than 1 KB. */
const WORDS_MAX = 100;

export function earlierQueries(): string[] {
  try {
    return JSON.parse(localStorage.getItem(QUERIES) ?? '[]').map(String);
  } catch {
    return [];
  }
}

export function rememberQuery(text: string): void {
  if (text.trim() === '') return;
  try {
    localStorage.setItem(
      QUERIES,
      JSON.stringify([...new Set([text, ...earlierQueries()])].slice(0, QUERIES_MAX)),
    );
  } catch {
    // A browser whose storage is full or switched off has no history.
  }
}

export function forgetQueries(): void {
  try {
    localStorage.removeItem(QUERIES);
  } catch {
    // A browser whose storage is switched off has no history.
  }
}

/** A set of words in a cookie. If the browser refuses cookies, it lasts until the page is closed. */
export class Choices {
  readonly #name: string;
  readonly #words = signal<readonly string[]>([]);

  constructor(name: string) {
    this.#name = name;
    this.refresh();
  }

  /** Another tab may have changed the cookie. */
  refresh(): void {
    const saved = new RegExp(`(?:^|; )${this.#name}=([\\w.-]*)`).exec(document.cookie)?.[1];
    if (saved !== undefined) this.#words.value = saved.split('.').filter(Boolean);
  }

  has(word: string): boolean {
    return this.#words.value.includes(word);
  }

  toggle(word: string): void {
    const isAdded = !this.has(word);
    this.refresh();
    const others = this.#words.peek().filter((one) => one !== word);
    this.#words.value = (isAdded ? [...others, word] : others).slice(-WORDS_MAX);
    // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API needs HTTPS.
    document.cookie = `${this.#name}=${this.#words.peek().join('.')}; ${COOKIE_ATTRIBUTES}`;
  }
}
