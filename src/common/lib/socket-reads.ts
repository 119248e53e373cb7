// Reads a socket straight into the buffer of a large frame. With `data` events Node allocates a buffer for every 64 KiB, which the
// reader must copy and V8 must collect.
//
// Node's option `onread` does this, but only for sockets that it dials. So this file sets the fields that the option would set
// (`Socket` in Node's lib/net.js). They are not public: with a Node that lacks them, it falls back to `data` events.
import type { Socket } from 'node:net';

export interface SocketReader {
  /** Where the next bytes belong, if that is known. Asked after each chunk; it must stay valid until the next one. */
  target(): Buffer | null;
  /** A chunk is the start of the last target, or else bytes that the reader may keep. */
  receive(chunk: Buffer): void;
}

/** Less than this is not worth a system call that cannot also bring the next frames. */
const TARGET_MIN_BYTES = 16 * 1024;
/** For reads without a target. All sockets share it, because its bytes are copied at once. */
const shared = Buffer.allocUnsafeSlow(64 * 1024);

interface WithHandle {
  readonly _handle?: { useUserBuffer?(buffer: Buffer): void } | null;
}

/** Passes all bytes of a connected socket to `reader`, in order. `pause` and `resume` work as usual. */
export function readSocket(socket: Socket, reader: SocketReader): void {
  socket.on('data', (chunk: Buffer) => reader.receive(chunk));
  const fields = Object.getOwnPropertySymbols(socket);
  const [buffer, nextBuffer, callback] = ['kBuffer', 'kBufferGen', 'kBufferCb'].map((name) =>
    fields.find(({ description }) => description === name),
  );
  const handle = (socket as WithHandle)._handle;
  // Bytes that already wait in the stream must not be overtaken.
  if (!buffer || !nextBuffer || !callback || !handle?.useUserBuffer || socket.readableLength > 0) return;
  Object.assign(socket, {
    [buffer]: shared,
    [nextBuffer](): Buffer {
      const target = reader.target();
      return target !== null && target.length >= TARGET_MIN_BYTES ? target : shared;
    },
    [callback](sizeBytes: number, filled: Buffer): void {
      const chunk = filled.subarray(0, sizeBytes);
      reader.receive(filled === shared ? Buffer.from(chunk) : chunk);
    },
  });
  handle.useUserBuffer(shared);
}
