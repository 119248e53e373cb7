// A real Consul for integration tests: started on free ports with a temporary directory, stopped and deleted
// after the test.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before } from 'node:test';
import { type ConsulCluster, startConsul } from '../../src/tools/local-cluster/consul.ts';
import { type ConsulVersion, findConsul } from '../../src/tools/local-cluster/tools/consul.ts';

export type { ConsulCluster } from '../../src/tools/local-cluster/consul.ts';
export type { ConsulServer } from '../../src/tools/local-cluster/consul-server.ts';

export interface TestConsulOptions {
  readonly servers?: 1 | 3;
  /**
   * Further top-level settings for the servers' configuration; their names can depend on Consul's version.
   */
  readonly extraFor?: (version: ConsulVersion) => Readonly<Record<string, unknown>>;
}

/** The test context whose end stops Consul. */
export interface Owner {
  after(end: () => Promise<void>): void;
  diagnostic?(message: string): void;
}

/** Starts Consul and resolves when it has a leader. It stops when its owner ends. */
export async function testConsul(owner: Owner, options: TestConsulOptions = {}): Promise<ConsulCluster> {
  const { servers = 1, extraFor = () => ({}) } = options;
  const binary = await findConsul((line) => owner.diagnostic?.(line));
  const dir = await mkdtemp(join(tmpdir(), 'distributed-logger-consul-'));
  const cluster = await startConsul({ binary, dir, servers, extra: extraFor(binary.version) });
  owner.after(async () => {
    await cluster.stop();
    await rm(dir, { recursive: true, force: true });
  });
  return cluster;
}

/**
 * Call this in a file or `describe` to share one Consul among its tests; the returned function gives access
 * to it. The hooks are registered here because an `after` registered inside a `before` runs as soon as that
 * `before` ends.
 */
export function sharedConsul(options: TestConsulOptions = {}): () => ConsulCluster {
  const ends: (() => Promise<void>)[] = [];
  let cluster: ConsulCluster | null = null;
  before(async () => {
    cluster = await testConsul({ after: (end) => void ends.push(end) }, options);
  });
  after(async () => {
    for (const end of ends) await end();
  });
  return () => {
    if (cluster === null) throw new Error('Consul is only there within a test');
    return cluster;
  };
}
