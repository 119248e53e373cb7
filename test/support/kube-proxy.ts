// One `kubectl proxy` for everything that a test polls. Starting kubectl for each request takes a tenth of a
// second of CPU time; if the cluster runs on the same machine, that would slow down the recovery being
// measured.
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { named } from './named.ts';

const START_MS = 15_000;
const ANSWER_MS = 20_000;

let running: Promise<string> | null = null;

/**
 * Returns the body of the API server's response. For a status other than 2xx, throws with the status and the
 * body.
 */
export async function apiCall(
  method: 'GET' | 'POST' | 'PATCH',
  path: string,
  payload?: object,
  headers: Record<string, string> = {},
): Promise<string> {
  running ??= start();
  const url = await running;
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const content = payload && {
    headers: { ...headers, 'content-type': type },
    body: JSON.stringify(payload),
  };
  const request = `${method} ${path} at the API server`;
  const signal = AbortSignal.timeout(ANSWER_MS);
  const answer = await named(request, fetch(url + path, { method, headers, ...content, signal }));
  const body = await named(request, answer.text());
  if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status}: ${body}`);
  return body;
}

/** The proxy stops with this process and does not keep it alive. */
async function start(): Promise<string> {
  const child = spawn('kubectl', ['proxy', '--port=0'], { stdio: ['ignore', 'pipe', 'pipe'] });
  const end = (): boolean => child.kill();
  process.once('exit', end);
  const ended = (): void => {
    process.off('exit', end);
    running = null;
  };
  try {
    const address = await addressOf(child);
    child.once('close', ended);
    return `http://${address}`;
  } catch (error) {
    child.kill();
    ended();
    throw error;
  }
}

async function addressOf(child: ChildProcess): Promise<string> {
  const { stdout, stderr } = child;
  if (!stdout || !stderr) throw new Error('kubectl proxy has no output');
  let said = '';
  stderr.setEncoding('utf8').on('data', (text: string) => {
    said += text;
  });
  const lines = createInterface({ input: stdout });
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise<string>((resolve, reject) => {
      timer = setTimeout(() => reject(new Error(`kubectl proxy does not start: ${said}`)), START_MS);
      child.once('error', reject);
      child.once('close', () => reject(new Error(`kubectl proxy ended: ${said}`)));
      lines.on('line', (line) => {
        const found = /^Starting to serve on (\S+)$/.exec(line)?.[1];
        if (found !== undefined) resolve(found);
      });
    });
  } finally {
    clearTimeout(timer);
    child.unref();
    for (const stream of [stdout, stderr]) (stream as typeof stream & { unref?: () => void }).unref?.();
  }
}
