// Waits for a condition in this process. Unlike `eventually`, it takes 0 and '' for no.
import { eventually } from './eventually.ts';

const DEADLINE_MS = 60_000;

export async function until(what: string, condition: () => boolean): Promise<void> {
  await eventually(what, () => Boolean(condition()), DEADLINE_MS);
}
