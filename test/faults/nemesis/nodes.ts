// Node faults: power failure, disconnected network, flapping link.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { historyNow } from '../../../src/tools/verify/index.ts';
import { eventually } from '../../support/cluster.ts';
import type { Arena } from '../arena.ts';
import { type Fault, type Strike, strike } from '../fault.ts';

const OFF_MS = 8000;
const CUT_MS = 8000;
const CUT_GOAL = { gapMs: 1500 };
const OFF_GOAL = { gapMs: 4000 };
const STEPPED_DOWN_MS = 10_000;

export async function powerOff(arena: Arena, node: string, newLeader: boolean): Promise<Strike> {
  return strike({
    target: node,
    lost: [node],
    touched: [node],
    newLeader,
    make: async () => {
      const began = historyNow();
      await arena.machine.node('kill', node);
      return began;
    },
    holdMs: OFF_MS,
    heal: () => arena.machine.node('start', node),
  });
}

/**
 * Disconnects a node while everything on it keeps running. A leader there must notice that it no longer
 * leads.
 */
export async function cut(arena: Arena, node: string): Promise<Strike> {
  const leader = await arena.leader();
  const { address } = await arena.pod(leader.name);
  const struck = leader.node === node;
  return strike({
    target: struck ? `${node} with ${leader.name}` : node,
    touched: [node],
    newLeader: struck,
    make: async () => {
      const began = historyNow();
      await arena.machine.node('cut', node);
      return began;
    },
    holdMs: CUT_MS,
    during: async () => {
      if (!struck) return;
      await eventually(`${leader.name} stops leading while it is cut off`, STEPPED_DOWN_MS, async () => {
        assert.notEqual((await arena.statusOnNode(node, address)).role, 'leader');
        return true;
      });
    },
    heal: () => arena.machine.node('join', node),
  });
}

const FLAPS_MS = 60_000;
const FLAP_DOWN_MS = 1500;
const FLAP_UP_MS = 2500;

async function flap(arena: Arena, node: string): Promise<Strike> {
  return strike({
    target: node,
    touched: [node],
    make: async () => {
      const began = historyNow();
      while (historyNow() - began < FLAPS_MS) {
        await arena.machine.node('cut', node);
        await sleep(FLAP_DOWN_MS);
        await arena.machine.node('join', node);
        await sleep(FLAP_UP_MS);
      }
      return began;
    },
    heal: () => arena.machine.node('join', node),
  });
}

const leaderNode = async (arena: Arena): Promise<string> => (await arena.leader()).node;

/**
 * Moves Consul's leader off this node, because faults that hit Consul's leader are measured separately.
 * Resolves with the node of Consul's leader.
 */
export async function consulLeadsBeside(arena: Arena, node: string): Promise<string> {
  await arena.stack.consulWhole();
  const servers = [await arena.consulLeader(), ...(await arena.consuls())];
  const elsewhere = servers.find((pod) => pod.node !== node);
  assert.ok(elsewhere, 'all Consul servers are on one node');
  await arena.consulLeads(elsewhere.name);
  return elsewhere.node;
}

/** Resolves with a node that has both leaders. It moves that of the loggers if it can, since Consul's takes several elections. */
async function nodeOfBothLeaders(arena: Arena): Promise<string> {
  const server = await arena.consulLeader();
  const beside = (await arena.loggers()).find(({ node }) => node === server.node);
  if (beside) await arena.lead(beside.name);
  const node = await leaderNode(arena);
  const { name } = (await arena.consuls()).find((pod) => pod.node === node) ?? {};
  assert.ok(name, `no Consul server on ${node}`);
  await arena.consulLeads(name);
  return node;
}

export const NODES: readonly Fault[] = [
  {
    name: "node cut off, the leader's",
    needs: 'lab',
    goal: CUT_GOAL,
    prepare: async (arena) => {
      const node = await leaderNode(arena);
      await consulLeadsBeside(arena, node);
      return cut(arena, node);
    },
  },
  {
    name: "node cut off, the leader's and Consul's own leader's",
    needs: 'lab',
    goal: OFF_GOAL,
    prepare: async (arena) => cut(arena, await nodeOfBothLeaders(arena)),
  },
  {
    name: "node powered off, the leader's and a Consul server's",
    needs: 'lab',
    alone: true,
    goal: OFF_GOAL,
    prepare: async (arena) => {
      const node = await leaderNode(arena);
      await consulLeadsBeside(arena, node);
      return powerOff(arena, node, true);
    },
  },
  {
    name: "node powered off, the leader's and Consul's own leader's",
    needs: 'lab',
    alone: true,
    goal: OFF_GOAL,
    prepare: async (arena) => powerOff(arena, await nodeOfBothLeaders(arena), true),
  },
  {
    name: "node powered off, Consul's own leader's and a follower's",
    needs: 'lab',
    alone: true,
    goal: OFF_GOAL,
    prepare: async (arena) => {
      const node = await leaderNode(arena);
      return powerOff(arena, await consulLeadsBeside(arena, node), false);
    },
  },
  {
    name: "link that flaps for a minute, the leader's node",
    needs: 'lab',
    alone: true,
    long: true,
    prepare: async (arena) => flap(arena, await leaderNode(arena)),
  },
];
