// The edited sources on their way from the gateway to the other pods. Skaffold copies an edit only into the containers that run at that
// moment, so a new container would run the image's code. The gateway therefore keeps all edits on a volume, and every pod fetches them.
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type Server } from 'node:http';
import { dirname, join, relative } from 'node:path';

/** Contents in base64, by their paths below `src`. */
export type Files = Readonly<Record<string, string>>;

const SCAN_MS = 300;
const FETCH_TIMEOUT_MS = 10_000;
/** Editors write such files while the user types. */
const TEMPORARY = /^[.#]|~$/;

/** Fills `volume/src` from the image, unless the volume has the edits of this image in this run of Skaffold. */
export function prepareVolume(volume: string, imageSources: string, session: string): string {
  const [directory, stamp] = [join(volume, 'src'), join(volume, 'session')];
  if (!existsSync(stamp) || readFileSync(stamp, 'utf8') !== session) {
    rmSync(directory, { recursive: true, force: true });
    cpSync(imageSources, directory, { recursive: true });
    writeFileSync(stamp, session);
  }
  return directory;
}

/** Answers with all files as JSON, or with 304 if the client has them. */
export function createSourceServer(directory: string): Server {
  let seen = versionOf(directory);
  let served = { etag: seen, body: JSON.stringify(readFiles(directory)) };
  const scans = setInterval(() => {
    try {
      const etag = versionOf(directory);
      // Two equal scans show that Skaffold has copied all files of an edit.
      if (etag === seen && etag !== served.etag)
        served = { etag, body: JSON.stringify(readFiles(directory)) };
      seen = etag;
    } catch (error) {
      // Skaffold is replacing a file, which the next scan finds.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }, SCAN_MS);
  return createServer(({ headers }, response) => {
    if (headers['if-none-match'] === served.etag) response.writeHead(304).end();
    else response.writeHead(200, { etag: served.etag }).end(served.body);
  }).on('close', () => clearInterval(scans));
}

/** Null if the gateway still has the version `etag`. */
export async function fetchSources(
  url: string,
  etag: string,
  signal: AbortSignal,
): Promise<{ etag: string; files: Files } | null> {
  const response = await fetch(url, {
    headers: { 'if-none-match': etag },
    signal: AbortSignal.any([signal, AbortSignal.timeout(FETCH_TIMEOUT_MS)]),
  });
  if (response.status === 304) return null;
  return { etag: String(response.headers.get('etag')), files: (await response.json()) as Files };
}

/** Makes the directory equal to `files`. Returns the changed paths that a running program would not notice. */
export function writeSources(directory: string, files: Files): string[] {
  const before = readFiles(directory);
  const changed = Object.keys({ ...before, ...files }).filter((path) => before[path] !== files[path]);
  // All removals come first, because a folder may take the name of a file.
  for (const path of changed) rmSync(join(directory, path), { recursive: true, force: true });
  for (const path of changed) {
    const content = files[path];
    if (content === undefined) continue;
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), content, 'base64');
  }
  // A logger bundles the web UI again after an edit.
  return changed.filter((path) => !path.startsWith('interfaces/web/'));
}

const listFiles = (directory: string): string[] =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !TEMPORARY.test(entry.name))
    .map(({ parentPath, name }) => join(parentPath, name));

const readFiles = (directory: string): Files =>
  Object.fromEntries(
    listFiles(directory).map((file) => [relative(directory, file), readFileSync(file, 'base64')]),
  );

function versionOf(directory: string): string {
  const hash = createHash('sha256');
  for (const file of listFiles(directory)) {
    const { size, ctimeMs } = statSync(file);
    hash.update(`${file} ${size} ${ctimeMs}\n`);
  }
  return `"${hash.digest('hex')}"`;
}
