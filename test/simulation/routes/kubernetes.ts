// Kubernetes around the simulated loggers: kubelets and the faults of pods. The product's own label keeper, route watch, reports, rules of
// fitness and shutdown run on top of it, connected as in src/logger.
import assert from 'node:assert/strict';
import { Reports, Routing, watchFitness, watchRoute } from '../../../src/leadership/index.ts';
import { type LabelKeeperOptions, PodLabelKeeper } from '../../../src/leadership/label-keeper.ts';
import { prepareShutdown } from '../../../src/logger/shutdown.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { begin, others, until } from '../stage.ts';
import { SimulatedApiServer } from './api-server.ts';

/** As in the chart. */
const SHUTDOWN = { shutdownTimeoutMs: 25_000, lingerMs: 2000 };
const GRACE_PERIOD_MS = 30_000;
/** Three failed probes, and a busy kubelet's report of them. */
const UNREADY_AFTER_MS = [4000, 12_000] as const;
const STATUS_EVERY_MS = 250;
const PROBE_EVERY_MS = 2000;
const RESYNC_MS = 3000;
/** Kubernetes marks a pod as not ready after its kubelet has been silent for so long. */
export const NODE_GRACE_MS = 40_000;

/** `unready-as-leader` follows the leadership. `refused`: a policy denies this pod the leader's label. */
export const POD_FAULTS = ['unready', 'terminating', 'hung', 'cut', 'refused', 'damaged'] as const;
export type PodFault = (typeof POD_FAULTS)[number] | 'unready-as-leader';

/** `ready-only` lacks `publishNotReadyAddresses`. */
const SERVICES = ['chart', 'ready-only'] as const;

type Repeat = (everyMs: number, work: () => Promise<unknown>, onError?: (error: Error) => void) => void;

export class SimulatedKubernetes {
  readonly #cluster: Cluster;
  readonly #faults = new Map<string, number>();
  readonly #receivers = new Map<Machine, (report: unknown) => void>();
  /** What each process does on SIGTERM. */
  readonly #stops = new WeakMap<object, () => Promise<void>>();
  readonly #deleting = new Set<Machine>();
  readonly api: SimulatedApiServer;
  leaderships = 0;

  constructor(cluster: Cluster, service: (typeof SERVICES)[number]) {
    this.#cluster = cluster;
    this.api = new SimulatedApiServer(cluster, service === 'chart');
    for (const { id } of cluster.machines) this.api.pods.add(id);
    void this.#runKubelets();
    cluster.onStarted = (machine) => this.#run(machine);
    cluster.onLeads = () => {
      this.leaderships += 1;
    };
  }

  strike(fault: PodFault, ...machines: Machine[]): void {
    for (const { id } of machines) {
      this.#cluster.trace(`${id}: ${fault}`);
      this.#faults.set(`${id} ${fault}`, this.#cluster.world.now);
      if (fault === 'terminating') this.api.pods.update(id, { isTerminating: true });
    }
    this.#reportReadiness();
  }

  heal(): void {
    this.#faults.clear();
    this.api.heldShare = 0;
    this.api.webhookMs = 0;
    for (const machine of this.#cluster.machines)
      if (this.api.pods.get(machine.id)?.isTerminating) void this.deletePod(machine);
  }

  /** SIGTERM, the end of the process, and a new pod on the same volume. */
  async deletePod(machine: Machine): Promise<void> {
    if (this.#deleting.has(machine)) return;
    const { world } = this.#cluster;
    const { id } = machine;
    this.#deleting.add(machine);
    this.strike('terminating', machine);
    await world.sleep(world.random.skewed(10, 2000), null);
    this.#cluster.trace(`${id}: SIGTERM`);
    const stop = machine.process && this.#stops.get(machine.process);
    if (stop) {
      world.after(world.random.whole(...UNREADY_AFTER_MS), machine.process, () =>
        this.strike('unready', machine),
      );
      await Promise.race([world.sleep(0, machine.process).then(stop), world.sleep(GRACE_PERIOD_MS, null)]);
    }
    machine.crash(false, false);
    await world.sleep(world.random.whole(500, 3000), null);
    for (const fault of ['terminating', 'unready']) this.#faults.delete(`${id} ${fault}`);
    this.api.pods.add(id);
    this.#cluster.start(machine);
    this.#deleting.delete(machine);
  }

  get isDeleting(): boolean {
    return this.#deleting.size > 0;
  }

  has({ id }: Machine, fault: PodFault, forMs = 0): boolean {
    return this.#cluster.world.now - (this.#faults.get(`${id} ${fault}`) ?? Infinity) >= forMs;
  }

  /** True if the Service routes to a leader, and is not about to drop it. */
  get routes(): boolean {
    const { endpoints, selected } = this.api;
    return this.#cluster.machines.some(
      ({ id, isLeader }) => isLeader && endpoints.routed.includes(id) && selected.includes(id),
    );
  }

  async #runKubelets(): Promise<void> {
    for (;;) {
      await this.#cluster.world.sleep(STATUS_EVERY_MS, null);
      this.#reportReadiness();
    }
  }

  #reportReadiness(): void {
    const { pods } = this.api;
    for (const machine of this.#cluster.machines) {
      const isUnready =
        this.has(machine, 'unready') ||
        this.has(machine, 'hung', NODE_GRACE_MS) ||
        (this.has(machine, 'unready-as-leader') && machine.isLeader);
      const isReady = machine.process !== null && !isUnready;
      if (pods.get(machine.id)?.isReady !== isReady) pods.update(machine.id, { isReady });
    }
  }

  #run(machine: Machine): void {
    const { world } = this.#cluster;
    const { id } = machine;
    const process = machine.process!;
    const clock = machine.clock!;
    const replicated = machine.driver!;
    const nowMs = clock.now;
    const { signal } = new AbortController();
    let isStopping = false;
    const repeat: Repeat = async (everyMs, work, onError = (error) => this.#cluster.violated(error)) => {
      await world.sleep(world.random.whole(0, everyMs), process);
      for (;;) await Promise.all([work().catch(onError), world.sleep(everyMs, process)]);
    };
    const reports = this.#reportsOf(machine);
    const api = this.api.clientFor(machine, (fault) => this.has(machine, fault));
    const label = this.#startKeeper(machine, api);
    const routing = new Routing({ id, podName: id, replicated, label, reports, nowMs });
    const log = {
      damage: null as string | null,
      full: false,
      sizeBytes: 0,
      capacityBytes: Infinity,
      headroomBytes: 0,
    };
    const damaged = { code: 'log-damaged', logger: id, message: '-', since: 0, runbook: '-' };
    const update = () => routing.update(!isStopping && replicated.catchUp !== 'far-behind');
    replicated.onRole(update);
    machine.preferredSuccessors = () => routing.preferred;
    repeat(1000, async () => {
      log.damage = this.has(machine, 'damaged') ? 'a segment' : null;
      update();
      reports.send(log.damage ? [damaged] : [], undefined, routing.report());
    });
    void watchRoute({ api, routing, clock, resyncMs: RESYNC_MS }, signal);
    repeat(PROBE_EVERY_MS, async () => this.has(machine, 'hung') || routing.probed());
    const trace = (...line: unknown[]) => this.#cluster.trace(`${id}: ${line.at(-1)}`);
    const out = { info: trace, warn: trace };
    watchFitness({ replicated, log, reports, routing, nowMs, out }, signal, repeat);
    const beginShutdown = () => {
      isStopping = true;
    };
    const stop = prepareShutdown({
      config: { id, podName: id, ...SHUTDOWN },
      service: { cluster: { beginShutdown } },
      appends: { close() {} },
      backups: { async beforeStop() {} },
      wantedMembers: { ids: null, async refresh() {} },
      replicated,
      api,
      label,
      clock,
      out,
    });
    this.#stops.set(process, stop);
  }

  #reportsOf(machine: Machine): Reports {
    const { world } = this.#cluster;
    const transport = {
      onReport: (receive: (report: unknown) => void) => this.#receivers.set(machine, receive),
      report: (report: unknown) => {
        for (const [other, receive] of this.#receivers)
          if (other !== machine) world.after(1, other.process, () => receive(report));
      },
    };
    const history = { known: [], version: 0, learn() {} };
    const nowMs = () => world.now;
    const reports = new Reports({ id: machine.id, transport, history, nowMs, wallMs: nowMs });
    reports.follow(machine.driver!);
    return reports;
  }

  #startKeeper(machine: Machine, api: LabelKeeperOptions['api']): PodLabelKeeper {
    const driver = machine.driver!;
    const label = new PodLabelKeeper({
      api,
      clock: machine.clock!,
      random: () => this.#cluster.world.random.next(),
      podName: machine.id,
      resyncMs: RESYNC_MS,
      hooks: { onPatch() {}, onSync() {}, onError() {} },
      confirmLeadership: () => driver.confirmLeadership(),
    });
    void label.start();
    driver.onRole((role) => {
      if (role.kind === 'leader') label.lead(role.epoch);
      else label.follow(role.leader !== null);
    });
    return label;
  }
}

/** Long enough for each logger to have measured its probes. */
export const SETTLE_MS = 15_000;

export async function install(cluster: Cluster, service = cluster.world.random.pick(SERVICES)) {
  const kubernetes = new SimulatedKubernetes(cluster, service);
  const leader = await begin(cluster, 3);
  cluster.addClient();
  cluster.clients[0]!.paceMs = 2000;
  await cluster.runFor(SETTLE_MS);
  assert.ok(kubernetes.routes && leader.isLeader, 'the first leader stays');
  kubernetes.leaderships = 0;
  const routedWithin = (ms: number) => until(cluster, 'a route to the leader', () => kubernetes.routes, ms);
  return { kubernetes, leader, followers: others(cluster, leader) as [Machine, Machine], routedWithin };
}
