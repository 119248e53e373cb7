// All faults, in the order in which they run.
import type { Fault } from '../fault.ts';
import { CLOCKS } from './clocks.ts';
import { COLLECTORS } from './collectors.ts';
import { DISKS } from './disks.ts';
import { DRAINS } from './drains.ts';
import { FLOODS } from './floods.ts';
import { LINKS } from './links.ts';
import { NODES } from './nodes.ts';
import { PAIRS } from './pairs.ts';
import { PASTS } from './pasts.ts';
import { PODS } from './pods.ts';
import { ROLLOUTS } from './rollouts.ts';
import { ROUTES } from './routes.ts';
import { SERVICES } from './services.ts';

/** Faults that are made one at a time. */
export const FAULTS: readonly Fault[] = [
  ...PODS,
  ...NODES,
  ...LINKS,
  ...ROUTES,
  ...SERVICES,
  ...DISKS,
  ...PASTS,
  ...CLOCKS,
  ...ROLLOUTS,
  ...DRAINS,
  ...COLLECTORS,
  ...FLOODS,
];

export { PAIRS };
