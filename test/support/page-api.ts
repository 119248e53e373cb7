// Runs the status page's reads of the log in Node, with the browser globals that its script needs.

export type Row = Readonly<Record<string, unknown>>;
export type ReadRecord = (place: {
  readonly topic: string | null;
  readonly partition: number;
  readonly offset: number;
}) => Promise<Row | null>;

/** Returns a reader for the logger at `url`. Call `restore` to remove the browser globals. */
export async function pageApi(url: string): Promise<{ readRecord: ReadRecord; restore: () => void }> {
  const restore = inBrowserOf(url);
  const { readRecord } = (await import('../../src/interfaces/web/api.ts')) as { readRecord: ReadRecord };
  return { readRecord, restore };
}

/** Installs the browser globals for the page's script and returns a function that removes them. */
function inBrowserOf(url: string): () => void {
  const around = globalThis as { fetch: typeof fetch; sessionStorage?: unknown };
  const { fetch: own } = around;
  const storage = Object.getOwnPropertyDescriptor(around, 'sessionStorage');
  around.fetch = (path, options) => own(new URL(String(path), `${url}/`), options);
  Object.defineProperty(around, 'sessionStorage', { value: { getItem: () => null }, configurable: true });
  return () => {
    around.fetch = own;
    if (storage) Object.defineProperty(around, 'sessionStorage', storage);
    else delete around.sessionStorage;
  };
}
