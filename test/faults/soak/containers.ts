// Notices containers that end although the soak did not stop them.
import assert from 'node:assert/strict';

interface State {
  readonly terminated?: {
    readonly containerID?: string;
    readonly reason?: string;
    readonly exitCode: number;
  };
}

export interface PodWithContainers {
  readonly metadata: { readonly name: string };
  readonly status: {
    readonly containerStatuses?: readonly { containerID?: string; state: State; lastState: State }[];
  };
}

const withoutRuntime = (id: string): string => id.replace(/^.*:\/\//, '');

export class Containers {
  /** The pod of each container that was seen, by the container's id. */
  readonly #seen = new Map<string, string>();
  readonly #stopped = new Set<string>();

  expectEnd(id: string): void {
    this.#stopped.add(id);
  }

  /** Takes all pods of the namespace. */
  check(pods: readonly PodWithContainers[]): void {
    const present = new Set<string>();
    for (const { metadata, status } of pods)
      for (const { containerID, state, lastState } of status.containerStatuses ?? []) {
        for (const { reason, exitCode, containerID = '' } of [state, lastState].flatMap(
          (one) => one.terminated ?? [],
        )) {
          // The kubelet reports the containers of a deleted pod without an id once it has removed them.
          const isAsked = containerID === '' || this.#stopped.has(withoutRuntime(containerID));
          assert.ok(
            isAsked && reason !== 'OOMKilled',
            `a container of ${metadata.name} ended: ${reason}, exit code ${exitCode}`,
          );
        }
        if (!containerID) continue;
        present.add(withoutRuntime(containerID));
        this.#seen.set(withoutRuntime(containerID), metadata.name);
      }
    for (const [id, pod] of this.#seen)
      assert.ok(present.has(id) || this.#stopped.has(id), `a container of ${pod} is gone`);
  }
}
