// Keeps the order of the appends that a client pipelines on one connection. Checking a large body takes several turns of the event loop,
// and a small one behind it would reach the log first: a gap in its producer's sequence.
import type { Socket } from 'node:net';

export interface PlaceInLine {
  /** Resolves once all earlier appends of the connection have left; null if they have already. */
  readonly before: Promise<void> | null;
  /** Call it when the append has reached the log or is refused. Further calls have no effect. */
  leave(): void;
}

/** For each connection with appends in line: resolves when the last of them has left. */
const lines = new WeakMap<Socket, Promise<void>>();

export function placeInLine(socket: Socket): PlaceInLine {
  const before = lines.get(socket) ?? null;
  const { promise, resolve } = Promise.withResolvers<void>();
  lines.set(socket, promise);
  const pass = (): void => {
    if (lines.get(socket) === promise) lines.delete(socket);
    resolve();
  };
  return { before, leave: before === null ? pass : () => void before.then(pass) };
}
