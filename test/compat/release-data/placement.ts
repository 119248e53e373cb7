// Runs the placement keeper on the peers.json of a stopped logger, with a model of three nodes in place of Kubernetes.
import { PeerNotes } from '../../../src/logger/agreements/peer-notes.ts';
import { LOOK_EVERY_MS, PlacementKeeper } from '../../../src/logger/placement/keeper.ts';
import { clusterNodeOf } from '../../../src/logger/placement/nodes.ts';

/** Resolves with a function that lets time pass. Each letter of its `loggerNodes` is the node of a logger. */
export async function placementOf(dataDir: string, startMs: number) {
  const notes = await PeerNotes.load(dataDir, (error) => {
    throw error;
  });
  const nodesOf = { logger: 'abc', consul: 'abc' };
  const evicted = [];
  let nowMs = startMs;
  const keeper = new PlacementKeeper({
    settings: { evict: true, fewerNodes: false },
    notes,
    api: {
      pods: async (component) =>
        [...nodesOf[component]].map((node, at) => {
          const name = `${component}-${at}`;
          return { name, uid: name, node, revision: '1', isUp: true, createdMs: at, spec: {} };
        }),
      nodes: async () => [...'abc'].map((name) => clusterNodeOf({ metadata: { name }, spec: {} })),
      evict: async ({ name }) => evicted.push(name),
    },
    transport: { report() {}, onReport() {} },
    leads: () => true,
    leader: () => 'logger-0',
    isWhole: () => true,
    confirmWhole: async () => true,
    record() {},
    out: { info() {}, warn() {} },
    nowMs: () => nowMs,
    wallMs: () => nowMs,
  });

  return async (loggerNodes: string, seconds: number) => {
    nodesOf.logger = loggerNodes;
    for (const endMs = nowMs + seconds * 1000; nowMs < endMs; nowMs += LOOK_EVERY_MS) await keeper.look();
    await notes.save();
    return { evicted: evicted.splice(0), critical: keeper.criticalNodes.map(({ node }) => node) };
  };
}
