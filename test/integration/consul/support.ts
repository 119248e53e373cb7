// Helpers for the tests of the election with a real Consul.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import {
  type CallReport,
  createElection,
  type Election,
  type RegisterSnapshot,
  type RegisterValue,
  type Session,
  type WriteOutcome,
} from '../../../src/consensus/consul/index.ts';
import { eventually } from '../../support/eventually.ts';

interface Owner {
  after(end: () => void | Promise<void>): void;
}

export interface TestElection extends Election {
  readonly id: string;
  readonly calls: CallReport[];
  readonly warnings: string[];
  readonly taken: Error[];
}

export interface TestElectionOptions {
  readonly urls: readonly string[];
  readonly cluster?: string;
  readonly id?: string;
  readonly uid?: string;
  readonly api?: string;
  readonly token?: string;
  readonly ca?: string;
  readonly timeoutMs?: number;
}

/** Resolves after the next successful renewal of a session. */
export async function renewed({ calls }: TestElection): Promise<void> {
  const before = calls.length;
  await eventually('the session was renewed', () =>
    calls.slice(before).some(({ operation, ok }) => operation === 'session_renew' && ok),
  );
}

/** Creates a logger's election as the logger does, with generous deadlines unless a test sets others. */
export function electionOf(owner: Owner, options: TestElectionOptions): TestElection {
  const { urls, cluster = 'test', id = `logger-${randomUUID().slice(0, 8)}`, token = '' } = options;
  const { uid = randomUUID(), api = 'http://127.0.0.1:1', timeoutMs = 5000 } = options;
  const calls: CallReport[] = [];
  const warnings: string[] = [];
  const taken: Error[] = [];
  const election = createElection({
    urls,
    token: () => token,
    ca: () => options.ca,
    cluster,
    id,
    uid,
    api,
    timeoutMs,
    sessionTtlMs: 10_000,
    log: { warn: (message) => warnings.push(message) },
    onCall: (report) => calls.push(report),
    onIdentityTaken: (error) => taken.push(error),
  });
  const opened: Session[] = [];
  const sessions = {
    open: async () => {
      const session = await election.sessions.open();
      opened.push(session);
      return session;
    },
  };
  // Sessions that a failed test leaves open would be renewed forever.
  owner.after(async () => {
    await Promise.allSettled(opened.map((session) => session.destroy()));
    await election.catalog.remove();
    election.close();
  });
  return { ...election, sessions, id, calls, warnings, taken };
}

/** The value that `id` writes to take the register after reading this snapshot. */
export function claimOf(
  id: string,
  seen: RegisterSnapshot,
  incarnation: string = randomUUID(),
): RegisterValue {
  return {
    epoch: (seen.value?.epoch ?? 0) + 1,
    leader: { id, incarnation, api: 'http://127.0.0.1:1', peer: '127.0.0.1:2' },
    members: seen.value?.members ?? [{ id, uid: `uid-of-${id}`, peer: '127.0.0.1:2' }],
    membersVersion: seen.value?.membersVersion ?? { epoch: 1, revision: 1 },
    revision: (seen.value?.revision ?? 0) + 1,
  };
}

export function done(outcome: WriteOutcome): RegisterSnapshot {
  assert.ok(outcome.kind === 'done', `the write was not done: ${JSON.stringify(outcome)}`);
  return outcome.snapshot;
}

export const refusal = (outcome: WriteOutcome): string =>
  outcome.kind === 'refused' ? outcome.reason : `not refused but ${outcome.kind}`;

/** Calls Consul's API directly, without the code under test. */
export async function consul(
  url: string,
  method: string,
  path: string,
  body?: unknown,
  token = '',
): Promise<unknown> {
  const response = await fetch(`${url}/v1${path}`, {
    method,
    headers: token === '' ? {} : { 'x-consul-token': token },
    body: body === undefined ? null : typeof body === 'string' ? body : JSON.stringify(body),
  });
  const text = await response.text();
  assert.ok(response.ok || response.status === 404, `${method} ${path}: ${response.status} ${text}`);
  return response.status === 404 || text === '' ? null : JSON.parse(text);
}
