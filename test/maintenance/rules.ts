// The guarantees under maintenance, as docs/reference/guarantees.md states them.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { historyNow } from '../../src/tools/verify/index.ts';
import { runCli } from '../support/cli.ts';
import { eventually } from '../support/cluster.ts';
import { assertAsPrinted } from '../support/kube-lines.ts';
import { apiCall } from '../support/kube-proxy.ts';
import { NAME, RECOVERY_MS } from '../support/kube-stack.ts';
import type { Maintenance } from './maintenance.ts';
import { hasMajority, type Member } from './members.ts';
import { COMPONENTS, type Component } from './sequence.ts';

const RESUME_MS = 180_000;
const READ_THROUGH_LEADER = '/v1/catalog/services?consistent';
const POLL_MS = 1000;
const EVICTIONS_EVERY_MS = 2000;
/** The leader looks at the pods every 3 s, and a probe fails after 6 s. */
const HEALTH_LAG_MS = 12_000;

export class Rules {
  /** How often the condition of each rule was met, which shows what a green run has tested. */
  readonly tested = {
    resumed: 0,
    longestResumeMs: 0,
    rejoined: 0,
    longestRejoinMs: 0,
    refusedEvictions: 0,
    healthy: 0,
    unhealthy: 0,
  };
  readonly #maintenance: Maintenance;

  constructor(maintenance: Maintenance) {
    this.#maintenance = maintenance;
  }

  #all(): Promise<Member[][]> {
    return Promise.all(COMPONENTS.map((component) => this.#maintenance.members.list(component)));
  }

  /** Waits for an append, unless a majority is missing. A leader appends without Consul, so that is asked too. */
  async appendsResume(): Promise<void> {
    const { client, arena } = this.#maintenance;
    const sinceMs = historyNow();
    for (;;) {
      await sleep(POLL_MS);
      const [loggers, servers] = await this.#all();
      if (!hasMajority(loggers) || !hasMajority(servers)) return;
      const reads = servers
        .filter(({ runs }) => runs)
        .map(({ name }) => arena.stack.askConsul(READ_THROUGH_LEADER, name));
      const consulAnswers = await Promise.any(reads).then(Boolean, () => false);
      const waitedMs = Math.round(historyNow() - sinceMs);
      const problem = consulAnswers ? 'no append succeeds' : 'Consul has no leader';
      assert.ok(waitedMs < RESUME_MS, `both majorities run, but ${problem} after ${waitedMs} ms`);
      if (!consulAnswers || client.appendedMs < sinceMs) continue;
      this.tested.resumed += 1;
      this.tested.longestResumeMs = Math.max(this.tested.longestResumeMs, waitedMs);
      return;
    }
  }

  /** Waits until the node's Consul servers reach Consul's leader, unless a majority is missing. Any later restart of a server would hide a fault. */
  async serversRejoin(node: string): Promise<void> {
    const { members, arena } = this.#maintenance;
    const sinceMs = historyNow();
    for (;;) {
      await sleep(POLL_MS);
      const servers = await members.list('consul');
      const names = servers.filter((one) => one.runs && one.node === node).map(({ name }) => name);
      if (!hasMajority(servers) || names.length === 0) return;
      const reads = names.map((name) => arena.stack.askConsul(READ_THROUGH_LEADER, name));
      const haveRejoined = await Promise.all(reads).then(Boolean, () => false);
      const waitedMs = Math.round(historyNow() - sinceMs);
      assert.ok(waitedMs < RESUME_MS, `${names.join(' or ')} has not rejoined after ${waitedMs} ms`);
      if (!haveRejoined) continue;
      this.tested.rejoined += 1;
      this.tested.longestRejoinMs = Math.max(this.tested.longestRejoinMs, waitedMs);
      return;
    }
  }

  noAppendFailed(): void {
    assert.deepEqual(this.#maintenance.client.failures, [], 'appends failed during planned maintenance');
  }

  /** Also ends the printing pods, because the faults that follow may lose the lines that a node has not sent. */
  async linesAreAsPrinted(): Promise<void> {
    const { lines } = this.#maintenance.arena;
    assertAsPrinted(await lines.check());
    await lines.namespace.kubectl(['delete', 'daemonset', 'writer']);
  }

  /** Checks evictions until `signal` aborts, because a pod may be evictable for only a few seconds. */
  async watchEvictions(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      for (const component of COMPONENTS) await this.#evictionsKeepMajority(component);
      await sleep(EVICTIONS_EVERY_MS);
    }
  }

  async #evictionsKeepMajority(component: Component): Promise<void> {
    const { members } = this.#maintenance;
    const before = await members.list(component);
    const started = before.filter(({ isPending }) => !isPending);
    if (!hasMajority(started) || before.some(({ isUnknown }) => isUnknown)) return;
    const needed = started.filter((one) => !hasMajority(started.filter((other) => other !== one)));
    if (needed.length === 0 || !(await this.#kubernetesHasNoticed(component, before))) return;
    for (const { name } of needed) {
      const isAllowed = await members.mayEvict(name);
      if (!isDeepStrictEqual(await members.list(component), before)) return;
      assert.ok(!isAllowed, `${name} may be evicted, but the majority needs it: ${JSON.stringify(before)}`);
      this.tested.refusedEvictions += 1;
    }
  }

  async #kubernetesHasNoticed(component: Component, members: readonly Member[]): Promise<boolean> {
    const ready = members.filter(({ isReady }) => isReady);
    const budgets = `/apis/policy/v1/namespaces/${this.#maintenance.arena.namespace.name}/poddisruptionbudgets`;
    const name = component === 'logger' ? NAME : `${NAME}-consul`;
    const { status } = JSON.parse(await apiCall('GET', `${budgets}/${name}`));
    return ready.every(({ runs }) => runs) && status.currentHealthy === ready.length;
  }

  health(...flags: string[]) {
    return runCli(['health', '--kube', '--namespace', this.#maintenance.arena.namespace.name, ...flags]);
  }

  /** If `dlog health` succeeds, both majorities must run without any one node. */
  async healthIsRight(): Promise<void> {
    if ((await this.#neededDespiteHealth()) === undefined) return;
    await sleep(HEALTH_LAG_MS);
    const node = await this.#neededDespiteHealth();
    assert.equal(node, undefined, `dlog health succeeds, but a majority needs ${node}`);
  }

  async #neededDespiteHealth(): Promise<string | undefined> {
    const before = await this.#all();
    const { code } = await this.health('--timeout=5s');
    if (!isDeepStrictEqual(await this.#all(), before)) return undefined;
    this.tested[code === 0 ? 'healthy' : 'unhealthy'] += 1;
    if (code !== 0) return undefined;
    return this.#maintenance.arena.nodes.find((node) =>
      before.some((members) => !hasMajority(members.filter((one) => one.node !== node))),
    );
  }

  /** With all nodes back, every member must return by itself, and have each acknowledged record. */
  async nothingIsLost(): Promise<void> {
    const { arena, client } = this.#maintenance;
    await this.#maintenance.restoreNodes();
    await this.appendsResume();
    for (const set of [arena.stack.loggerSet, arena.stack.consulSet])
      await arena.namespace.kubectl(['rollout', 'status', set, '--timeout=5m']);
    await arena.recovered();
    // The leader needs time to spread the pods. Where it cannot, the command goes on failing, and that is right.
    const { output, errors } = await this.health('--wait', '--timeout=2m');
    console.log(output + errors);
    await this.healthIsRight();
    const acknowledged = await client.verify();
    // The leader may evict a logger meanwhile, to spread the pods.
    await eventually('the logs are equal', RECOVERY_MS, () => arena.sameLogs().then(() => true));
    console.log(JSON.stringify({ acknowledged, ...this.tested }));
  }
}
