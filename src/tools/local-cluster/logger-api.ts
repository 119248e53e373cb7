// Questions to the loggers' HTTP API. A logger that was killed or frozen does not answer, which is not an error here.

import { setTimeout as sleep } from 'node:timers/promises';
import type { LeadershipEpoch, Status } from '../../common/contract/index.ts';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import { headersFor } from './tokens.ts';

const ANSWER_TIMEOUT_MS = 900;
const WRITES_TIMEOUT_MS = 10_000;
const REPEAT_MS = 100;

export const statusOf = (api: string): Promise<Status | null> => get(`${api}/api/v1/status`);

/** Why and how fast a new leader took over, once it accepts appends. Null if that takes too long. */
export async function takeoverOf(api: string, epoch: number): Promise<LeadershipEpoch | null> {
  const deadlineMs = performance.now() + WRITES_TIMEOUT_MS;
  while (performance.now() < deadlineMs) {
    // First, because a request in the middle of the takeover would delay it.
    await sleep(REPEAT_MS);
    const history = await get<{ readonly epochs: readonly LeadershipEpoch[] }>(`${api}/api/v1/history`);
    const takeover = history?.epochs.find((each) => each.epoch === epoch);
    if (takeover?.reason && takeover.withoutWritesMs !== null) return takeover;
  }
  return null;
}

async function get<T>(url: string): Promise<T | null> {
  try {
    const response = await fetch(url, {
      headers: await headersFor('read'),
      signal: deadlineSignal(ANSWER_TIMEOUT_MS),
    });
    return response.ok ? ((await response.json()) as T) : null;
  } catch {
    return null;
  }
}
