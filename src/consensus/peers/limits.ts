// Limits and timings of the connections between loggers. Limits that other parts depend on are in src/common/limits.ts.
// docs/internals/protocol.md explains the choices.

const KiB = 1024;
const MiB = 1024 * KiB;

/** Limits the memory that an unknown sender can occupy. A hello is a few short strings. */
export const HELLO_BYTES_MAX = 4 * KiB;
/** For the JSON part of a frame. The largest is the `restart` of a log with tens of thousands of epochs. */
export const HEADER_BYTES_MAX = 2 * MiB;
/** Batches in one `batches` message. */
export const BATCHES_MAX = 65_536;
/** Epoch entries in one `restart`. */
export const EPOCHS_MAX = 65_536;

/** Unsent bytes of a heartbeat connection. Fits a few hundred heartbeats. */
export const HEARTBEAT_BUFFER_BYTES_MAX = 64 * KiB;
/** Open connections per listener. */
export const CONNECTIONS_MAX = 512;
/** Addresses to stay connected to. */
export const PEERS_MAX = 256;

/** For the DNS lookup. If it takes longer, the next attempt shares the same lookup. */
export const RESOLVE_TIMEOUT_MS = 5_000;
/** For the TCP connection only. The kernel resends a lost SYN after 1 s, so a new attempt is faster. */
export const CONNECT_TIMEOUT_MS = 500;
/** From the TCP connection to the end of the handshake, including TLS. */
export const HANDSHAKE_TIMEOUT_MS = 1_500;
/** A logger that is too old is reported for this long after its last hello. That spans several attempts to connect. */
export const REFUSED_KEPT_MS = 5_000;
export const REDIAL_FIRST_MS = 10;
export const REDIAL_MAX_MS = 1_000;
/** After a link was open for this long, the backoff starts again with short waits. */
export const STABLE_LINK_MS = 1_000;
/** Two loggers may dial each other at the same time. A link younger than this is not replaced by the peer's connection. */
export const SIMULTANEOUS_DIAL_MS = 2_500;

/** A link sends a keepalive after this time without other frames. */
export const KEEPALIVE_MS = 500;
/** A link is closed if nothing has arrived for this long, as when the other node has lost its network. */
export const LINK_SILENCE_MS = 2_000;
/** Minimum time between two checks of the links. Just under 100 ms, since the timer may fire slightly early. */
export const LIVENESS_CHECK_MS = 90;
/** If a check is this late, the process was paused, so silence does not mean that the others are gone. */
export const PAUSE_MS = 300;

/** How often a heartbeat requests an echo, which measures the round trip and proves that the connection works. */
export const ECHO_EVERY_MS = 500;
/** A heartbeat connection is replaced if no echo arrives for this long after a request. */
export const ECHO_SILENCE_MS = 1_000;
/** An incoming heartbeat connection is closed after this time without a heartbeat. A running sender connects again. */
export const HEARTBEAT_IDLE_MS = 15_000;

/** For the reply to a call, and the calls that may wait for one. */
export const CALL_TIMEOUT_MS = 3_000;
export const CALLS_MAX = 256;

/** How long `close` waits until the last frames have left. */
export const FLUSH_TIMEOUT_MS = 250;
