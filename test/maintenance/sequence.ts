// Turns a seed into steps of maintenance on three nodes. A longer sequence of a seed begins with the shorter one.
import { Random } from '../support/random.ts';

export const COMPONENTS = ['logger', 'consul'] as const;
export type Component = (typeof COMPONENTS)[number];

const NODES = ['node-1', 'node-2', 'node-3'];
const PLANNED_STEPS_MAX = 9;
const PAUSE_MAX_MS = 12_000;

export interface Step {
  readonly action:
    | 'drain'
    | 'uncordon'
    | 'power off'
    | 'boot'
    | 'disconnect'
    | 'reconnect'
    | 'stall'
    | 'delete pod'
    | 'delete reachable pods'
    | 'delete Node'
    | 'roll out'
    | 'replace volume';
  /** An action on a pod takes that of `component` on this node. */
  readonly node: string;
  readonly component: Component;
  /** Only drains, uncordons and rollouts have happened so far, one after another. */
  readonly isPlanned: boolean;
  readonly pauseMs: number;
  /** The next step does not wait until appends resume. */
  readonly overlaps: boolean;
}

export interface Sequence {
  /** Local volumes keep their pods on one node, as in kind. */
  readonly volumes: 'local' | 'movable';
  readonly steps: readonly Step[];
}

interface Nodes {
  readonly cordoned: Set<string>;
  readonly off: Set<string>;
  readonly disconnected: Set<string>;
  readonly deleted: Set<string>;
}

type Choice = readonly [weight: number, action: Step['action'], targets: readonly string[]];

const allBut = (...sets: Set<string>[]) => NODES.filter((node) => !sets.some((set) => set.has(node)));

const plannedChoices = ({ cordoned }: Nodes): Choice[] => [
  [5, 'drain', cordoned.size === 0 ? NODES : []],
  [5, 'uncordon', [...cordoned]],
  [1, 'roll out', NODES],
];

/** One node always has power and a network, because the client needs a kube-proxy. */
function faultChoices({ cordoned, off, disconnected, deleted }: Nodes): Choice[] {
  const reachable = allBut(off, disconnected);
  const missing = NODES.length - reachable.length;
  return [
    [4 - 2 * cordoned.size, 'drain', allBut(cordoned, deleted)],
    [4 * cordoned.size, 'uncordon', [...cordoned]],
    [[4, 1, 0][missing], 'disconnect', reachable],
    [8 * disconnected.size, 'reconnect', [...disconnected]],
    [[4, 1, 0][missing], 'power off', reachable],
    [4 * off.size, 'boot', [...off]],
    [2, 'stall', reachable],
    [2, 'delete pod', reachable],
    // A disconnected member then knows no current address of the others.
    [12 * disconnected.size, 'delete reachable pods', reachable],
    [2, 'delete Node', [...off.difference(deleted)]],
    [1, 'roll out', NODES],
    // The manual forbids this while another member is missing.
    [3, 'replace volume', missing + cordoned.size === 0 ? NODES : []],
  ];
}

function apply({ cordoned, off, disconnected, deleted }: Nodes, { action, node }: Step): void {
  if (action === 'drain') cordoned.add(node);
  if (action === 'uncordon' || action === 'delete Node') cordoned.delete(node);
  if (action === 'delete Node') deleted.add(node);
  if (action === 'disconnect') disconnected.add(node);
  if (action === 'reconnect') disconnected.delete(node);
  if (action === 'power off') off.add(node);
  if (action === 'boot') {
    off.delete(node);
    deleted.delete(node);
  }
}

export function generateSequence(seed: number, length: number): Sequence {
  const random = new Random(seed);
  const nodes: Nodes = { cordoned: new Set(), off: new Set(), disconnected: new Set(), deleted: new Set() };
  const plannedSteps = random.whole(1, PLANNED_STEPS_MAX);
  const steps = Array.from({ length }, (_, index): Step => {
    const isPlanned = index < plannedSteps;
    const choices = isPlanned ? plannedChoices(nodes) : faultChoices(nodes);
    const possible = choices.filter(([, , targets]) => targets.length > 0);
    const [, action, targets] = random.weighted(possible.map((choice) => [choice[0], choice]));
    const step = {
      action,
      node: random.pick(targets),
      component: random.pick(COMPONENTS),
      isPlanned,
      pauseMs: isPlanned ? 0 : Math.round(random.skewed(0, PAUSE_MAX_MS)),
      overlaps: random.chance(0.5),
    };
    apply(nodes, step);
    return step;
  });
  return { volumes: seed % 2 === 1 ? 'local' : 'movable', steps };
}

export function describeStep({ action, node, component }: Step): string {
  if (action === 'roll out') return `${action} ${component}`;
  if (action === 'delete reachable pods') return `${action} of ${component}`;
  if (action === 'delete pod' || action === 'replace volume') return `${action} of ${component} on ${node}`;
  return `${action} ${node}`;
}
