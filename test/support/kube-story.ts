// Tests on a cluster that run in order, each starting from the state that the previous one left. After a
// failure the remaining tests are skipped, since they would only fail for the same reason.
import { test } from 'node:test';

export type Step = (
  name: string,
  body: () => Promise<void>,
  options?: { skip?: string | false },
) => Promise<void>;

/** `diagnose` runs right after a failure, while its cause can still be seen. */
export function storySteps(diagnose: () => Promise<void>): Step {
  let failed = false;
  return (name, body, { skip = false } = {}) =>
    test(name, { skip }, async (t) => {
      if (failed) return t.skip('the story broke before');
      try {
        await body();
      } catch (error) {
        failed = true;
        await diagnose();
        throw error;
      }
    });
}
