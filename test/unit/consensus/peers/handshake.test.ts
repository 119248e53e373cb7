import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { until } from '../../../support/until.ts';
import { linked, Node } from './nodes.ts';
import { connectTo } from './speaker.ts';

const texts = (node: Node): string[] => node.logged.map(({ text }) => text);

describe('connections are refused, with the reason in the log', () => {
  const cases = [
    { why: 'it belongs to another cluster', options: { cluster: 'other' }, id: 'b' },
    { why: 'it wants another logger than the one at this address', options: {}, id: 'b', dialled: 'c' },
    { why: 'another logger uses the same id', options: { uid: 'uid-of-a-twin' }, id: 'a', dialled: 'b' },
    {
      why: 'another logger has the same uid: its data directory was copied',
      options: { uid: 'uid-a' },
      id: 'b',
    },
  ];
  for (const { why, options, id, dialled } of cases)
    it(why, async (t) => {
      const a = (await Node.create(t, 'a')).start();
      const b = await Node.create(t, id, options);
      // A logger never dials its own id, so `a` dials its twin as `b`.
      if (dialled === 'b') {
        b.start();
        a.transport.setPeers([{ id: 'b', peer: b.address.peer }]);
      } else b.start({ id: dialled ?? 'a', peer: a.address.peer });
      await until('the refusal is logged on both sides', () =>
        [a, b].every((node) =>
          node.logged.some(
            ({ text, fields }) =>
              text.includes(why) ||
              (text.includes('handshake') && String(fields.detail).startsWith('refused by the other side')),
          ),
        ),
      );
      assert.ok([a, b].some((node) => texts(node).includes(`refused a connection: ${why}`)));
      assert.equal(a.count('connected') + b.count('connected'), 0);
    });

  it('a second logger with the id of a running one, until that one is gone', async (t) => {
    const a = (await Node.create(t, 'a')).start();
    const b = (await Node.create(t, 'b')).start(a.address);
    await linked(a, b);
    const twin = (await Node.create(t, 'b', { uid: 'uid-of-a-twin' })).start(a.address);
    await until('the twin is refused', () =>
      texts(a).includes('refused a connection: another logger uses the same id'),
    );
    assert.equal(twin.count('connected'), 0);
    await b.transport.close();
    await until('the twin is let in', () => a.links.has('uid-of-a-twin'));
  });

  it('a logger that connects to itself under another name', async (t) => {
    const a = await Node.create(t, 'a', { peer: 'localhost:1' });
    a.start({ id: 'b', peer: `127.0.0.1:${a.transport.address().port}` });
    await until('it noticed', () => texts(a).includes('refused a connection: it is this logger itself'));
    assert.equal(a.count('connected'), 0);
  });
});

it('a handshake has a deadline', async (t) => {
  const a = (await Node.create(t, 'a')).start();
  const speaker = await connectTo(t, a);
  await until('it is closed', () => speaker.ended());
  assert.match(String(a.logged.at(-1)?.fields.detail), /no handshake within/);
});
