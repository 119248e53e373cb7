// Entry point of the heartbeat thread, which heartbeats.ts controls. It has its own listener and connections. See docs/internals/protocol.md.
import { type MessagePort, workerData } from 'node:worker_threads';
import { RateLimitedLog } from '../../common/lib/rate-limited-log.ts';
import type { Heartbeat } from '../replica/index.ts';
import type { OwnHello } from './handshake.ts';
import {
  type FromHeartbeatThread,
  type HeartbeatSettings,
  periodsBetween,
  type ToHeartbeatThread,
} from './heartbeat-messages.ts';
import { HeartbeatReceiver } from './heartbeat-receiver.ts';
import { HeartbeatSender } from './heartbeat-sender.ts';
import { listen, REFUSED_TLS } from './sockets.ts';
import { TurnWatch } from './turn-watch.ts';
import type { TlsMaterial } from './types.ts';

const channel = workerData as MessagePort;
const post = (message: FromHeartbeatThread): void => channel.postMessage(message);

const log = new RateLimitedLog({ warn: (fields, text) => post({ type: 'warning', fields, text }) });

async function run(data: HeartbeatSettings): Promise<void> {
  let material = data.tls;
  const tls = (): TlsMaterial => material!;
  const watch = new TurnWatch(data.turns, data.suspectMs);
  const receiver = new HeartbeatReceiver({
    log,
    watch,
    heartbeatMs: data.heartbeatMs,
    pass: (uid, heartbeat) => post({ type: 'heartbeat', uid, heartbeat }),
    missed: (id, count) => post({ type: 'missed', id, count }),
  });
  const listener = await listen({
    ...data.listen,
    tls: material === null ? null : tls,
    accept: (socket) => receiver.accept(socket, own),
    failed: (remote, error) =>
      log.warn(remote, { remote, error: error.message }, 'a heartbeat connection failed'),
    refused: (remote, problem) => {
      post({ type: 'tls-failed' });
      log.warn(remote, { remote, problem }, REFUSED_TLS);
    },
  });
  const own: OwnHello = { ...data.hello, beatPort: listener.port };
  const sender = new HeartbeatSender({
    own,
    tls: material === null ? null : tls,
    log,
    roundTrip: (trip) => post({ type: 'round-trip', trip }),
  });
  let heartbeat: Heartbeat | null = null;
  let periodsLeft = 0;
  const send = (): void => {
    if (heartbeat === null || watch.stuck) return;
    sender.send(heartbeat);
    periodsLeft = periodsBetween(heartbeat);
  };
  channel.on('message', (message: ToHeartbeatThread) => {
    // A message proves that the main thread's event loop turns, just as its count does.
    watch.sign();
    if (message.type === 'tls') material = message.tls;
    else if (message.type === 'targets') sender.setTargets(message.targets);
    else {
      const previous = heartbeat;
      heartbeat = message.heartbeat;
      periodsLeft = 0;
      if (isUrgent(previous, heartbeat)) send();
    }
  });
  setInterval(() => {
    watch.look();
    periodsLeft -= 1;
    if (periodsLeft <= 0) send();
    receiver.check();
  }, data.heartbeatMs);
  post({ type: 'listening', port: listener.port });
}

/** True for changes that others wait for: this logger has started to accept records, or no longer leads. */
const isUrgent = (previous: Heartbeat | null, heartbeat: Heartbeat): boolean =>
  previous === null ||
  previous.established !== heartbeat.established ||
  (previous.claim !== null && heartbeat.claim === null);

channel.once('message', (settings: HeartbeatSettings) => {
  run(settings).catch((error: NodeJS.ErrnoException) => {
    post({ type: 'failed', text: error.message, code: error.code });
  });
});
