// The stalled clients of stalls.ts. In the main thread, their gigabyte of writes would delay the clients that are measured.
import { once } from 'node:events';
import { parentPort, workerData } from 'node:worker_threads';
import { StalledClients } from '../support/stalled-clients.ts';

const { port, clients, bytes } = workerData;
const { sockets } = new StalledClients(port, clients, Buffer.from(bytes));
await Promise.all(sockets.map((socket) => once(socket, 'connect')));
parentPort?.postMessage('connected');
// Sockets that neither read nor write do not keep a thread running.
setInterval(() => {}, 60_000);
