// A Consul server is disconnected while the other two get new addresses.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../support/cluster.ts';
import { RECOVERY_MS } from '../support/kube-stack.ts';
import { Network, type Server, serversOf } from './consul-network.ts';
import { NEEDS_LAB } from './maintenance.ts';

const POLL_MS = 1000;

/** Waits until `check` no longer throws. */
const until = (what: string, check: () => unknown) =>
  eventually(what, RECOVERY_MS, async () => {
    await sleep(POLL_MS);
    await check();
    return true;
  });

const OPEN = { secrets: { generate: false } };

const areReady = (servers: readonly Server[]) =>
  until('the servers are ready', () => Promise.all(servers.map((server) => server.probe())));

async function replace(replaced: readonly Server[], all: readonly Server[]): Promise<void> {
  for (const server of replaced) await server.move();
  for (const server of replaced) server.resolves(all);
  for (const server of replaced) server.start();
}

async function voters(server: Server): Promise<string[]> {
  const { Servers } = await server.get('operator/raft/configuration');
  return Servers.flatMap(({ ID, Voter }) => (Voter ? [ID] : [])).sort();
}

async function install(network: Network, values = {}) {
  const servers = await serversOf(network, 'logs', { ...OPEN, ...values });
  await replace(servers, servers);
  await areReady(servers);
  return { servers, before: await voters(servers[0]) };
}

/** Returns when the others have stopped trying to reach the first server. */
async function leaveFirstBehind(servers: readonly Server[]): Promise<void> {
  const [first, ...others] = servers;
  await first.host.setLink('down');
  await replace(others, servers);
  await areReady(others);
  for (const server of others) {
    await hasJoined(server);
    await until('the addresses from before the restart were tried', () =>
      assert.equal(/Attempting re-join/.test(server.log), /Failed to re-join/.test(server.log)),
    );
  }
}

const hasJoined = (server: Server) =>
  until('retry_join has ended', () => assert.match(server.log, /Join cluster completed/));

async function assertRejoins(servers: readonly Server[], before: readonly string[]): Promise<void> {
  await areReady(servers);
  assert.deepEqual(await voters(servers[0]), before);
  for (const { log } of servers) assert.doesNotMatch(log, /command=(RemoveServer|DemoteVoter|AddNonvoter)/);
}

describe('a Consul server that was disconnected', { ...NEEDS_LAB, concurrency: true }, () => {
  it('rejoins its own release, and not one of the same name to which DNS leads', async () => {
    await using network = await Network.open();
    const { servers, before } = await install(network, {
      consul: { extraConfig: { node_meta: { team: 'a' } } },
    });
    const [first] = servers;
    // Its name differs from that of the first server, so Consul itself would accept it.
    const [, , stranger] = await serversOf(network, 'other', {
      ...OPEN,
      consul: { extraConfig: { log_level: 'debug' } },
    });
    await stranger.move();
    stranger.start();
    await leaveFirstBehind(servers);
    first.resolves([first, stranger, stranger]);
    await first.host.setLink('up');
    await until('the stranger was asked in two rounds', () =>
      assert.ok(stranger.log.match(/url=\/v1\/agent\/self/g)?.length >= 4),
    );
    assert.equal((await stranger.get('agent/members')).length, 1);
    await assert.rejects(first.probe());
    first.resolves(servers);
    await assertRejoins(servers, before);
    assert.equal((await stranger.get('agent/members')).length, 1);
    assert.equal((await first.get('agent/self')).Meta.team, 'a');
  });

  it('rejoins with TLS and ACLs, even if it has not loaded the tokens since its start', async () => {
    await using network = await Network.open();
    const { servers, before } = await install(network, { secrets: { generate: true } });
    const [first] = servers;
    await replace([first], servers);
    await hasJoined(first);
    await leaveFirstBehind(servers);
    await assert.rejects(first.get('agent/self'), /403/);
    first.resolves(servers);
    await first.host.setLink('up');
    await assertRejoins(servers, before);
  });
});
