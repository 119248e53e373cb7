// Pods with and without TLS cannot talk to each other, so a rolling update that closes an open install would cost it its majority.
import type { V1Pod } from '@kubernetes/client-node';

export interface Closing {
  /** Each pod that the selector finds must have the mark in its spec. */
  readonly marks: readonly { readonly selector: string; readonly mark: string }[];
  readonly advice: string;
}

/** Resolves with the reason why the upgrade must stop, or with null. */
export async function closingProblem(
  { marks, advice }: Closing,
  listPods: (selector: string) => Promise<readonly V1Pod[]>,
): Promise<string | null> {
  for (const { selector, mark } of marks) {
    const open = (await listPods(selector)).find(({ spec }) => !JSON.stringify(spec).includes(mark));
    if (open) return `The pod ${open.metadata?.name} shows that ${advice}`;
  }
  return null;
}
