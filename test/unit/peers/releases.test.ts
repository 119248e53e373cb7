// Which releases a logger connects to, and how it finds out the release of a logger whose hello names none.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import type { Hello } from '../../../src/peers/handshake.ts';
import { VERSION } from '../../../src/version.ts';
import { eventually } from '../../support/eventually.ts';
import { bystander, type Node, PROFILE } from './nodes.ts';
import { speak } from './speaker.ts';

/** As 0.7.0 to 0.11.0 send it. */
const UNNAMED = { release: undefined, profile: { ...PROFILE, rollbackFormat: 9, merges: true } };

const documentOf =
  (version: string, title = 'distributed-logger'): RequestListener =>
  (_, response) =>
    response.end(JSON.stringify({ openapi: '3.1.0', info: { title, version }, paths: 'x'.repeat(200_000) }));

async function apiWith(t: TestContext, listener: RequestListener) {
  const asked: unknown[] = [];
  const server = createServer(listener).on('request', ({ url }) => asked.push(url));
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { api: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, asked };
}

/** Dials until `node` answers the hello. */
const answerTo = (t: TestContext, node: Node, change: Partial<Hello>): Promise<string> =>
  eventually('the hello is answered', async () => {
    const { heard, refusal } = await speak(t, node, change);
    return heard.length > 0 ? (refusal() ?? 'accepted') : null;
  });

test('a hello names the release', async (t) => {
  const { a } = await bystander(t);
  assert.partialDeepStrictEqual((await speak(t, a)).heard[0], { release: VERSION });
});

for (const [release, expected] of [
  ['0.9.0', 'release-too-old'],
  ['0.10.12', 'release-too-old'],
  ['0.11.0', 'accepted'],
  ['0.11.1-rc.1', 'accepted'],
  ['0.100.0', 'accepted'],
  ['1.0.0', 'accepted'],
])
  test(`a logger of ${release} is ${expected}, whether its hello or its API says so`, async (t) => {
    const { a } = await bystander(t);
    const { api, asked } = await apiWith(t, documentOf(release));
    assert.equal(await answerTo(t, a, { id: 'named', uid: 'uid-named', api, release }), expected);
    assert.deepEqual(asked, []);
    assert.equal(await answerTo(t, a, { api, ...UNNAMED }), expected);
    assert.deepEqual(asked, ['/docs/json']);
    const tooOld = ['named', 'stranger'].map((id) => ({ id, release }));
    assert.deepEqual(a.transport.tooOld, expected === 'accepted' ? [] : tooOld);
    assert.ok(a.links.has('uid-b'));
  });

for (const [what, change] of Object.entries({
  'no profile': { profile: undefined, wallMs: undefined },
  'an early profile': { profile: { maxFormat: 6 } },
  'no rollbackFormat': { profile: PROFILE },
}))
  test(`a hello with no release and ${what} is refused at once`, async (t) => {
    const { a } = await bystander(t);
    assert.equal((await speak(t, a, { release: undefined, ...change })).refusal(), 'release-too-old');
    assert.deepEqual(a.transport.tooOld, [{ id: 'stranger', release: 'before 0.7.0' }]);
  });

test('a refused logger is asked again after its restart, and no longer reported once it is upgraded', async (t) => {
  const { a } = await bystander(t);
  let release = '0.10.0';
  const { api } = await apiWith(t, (...exchange) => documentOf(release)(...exchange));
  assert.equal(await answerTo(t, a, { api, ...UNNAMED }), 'release-too-old');
  release = '0.11.0';
  assert.equal(await answerTo(t, a, { api, ...UNNAMED, boot: 'next' }), 'accepted');
  assert.deepEqual(a.transport.tooOld, []);
});

for (const [what, listener] of Object.entries<RequestListener>({
  'does not answer': () => {},
  'closes the connection': (request) => request.socket.destroy(),
  'stops in its answer': (_, response) => void response.write('{'),
  'is that of another program': documentOf('0.1.0', 'shop'),
}))
  test(`a logger whose API ${what} is accepted, with a warning`, async (t) => {
    const { a } = await bystander(t);
    const { api } = await apiWith(t, listener);
    assert.equal(await answerTo(t, a, { api, ...UNNAMED }), 'accepted');
    assert.ok(a.logged.some(({ text }) => text.includes('assumes 0.11.0')));
  });
