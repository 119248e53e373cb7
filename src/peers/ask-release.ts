// Asks a logger's HTTP API for its release. 0.11.0 names none in its hello, and speaks to its peers exactly as 0.10.0 does. Its OpenAPI
// document begins with the release, and needs no token. Delete this file once `OLDEST_RELEASE` is above 0.11.0.
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { ASK_RELEASE_TIMEOUT_MS } from './limits.ts';

const RELEASE = /"title":"distributed-logger","version":"(\d+\.\d+\.\d[^"]{0,32})"/;
const HEAD_CHARS = 1024;

/** Rejects if there is no such answer. The certificate is not verified: nothing secret is sent, and a forged answer can only cut a link. */
export async function askRelease(api: string): Promise<string> {
  const client = api.startsWith('https:')
    ? process.getBuiltinModule('node:https')
    : process.getBuiltinModule('node:http');
  const signal = AbortSignal.timeout(ASK_RELEASE_TIMEOUT_MS);
  const request = client.get(`${api}/docs/json`, { signal, agent: false, rejectUnauthorized: false });
  // Later errors also end the response, where they are reported.
  request.on('error', () => {});
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  let head = '';
  for await (const chunk of response) {
    head += chunk;
    if (head.length >= HEAD_CHARS) break;
  }
  const release = RELEASE.exec(head)?.[1];
  if (release === undefined)
    throw new Error(`the answer, with status ${response.statusCode}, names no version`);
  return release;
}
