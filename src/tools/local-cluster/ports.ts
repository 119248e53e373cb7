// Free ports of this machine. A port must stay free before its server starts and while that server restarts. So the ports
// are below the kernel's range for outgoing connections, and are reserved against other stacks and tests.

import { randomInt } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { createServer, isIPv6 } from 'node:net';
import { inUrl, loopback } from '../../common/lib/addresses.ts';

/** The address on which the whole stack listens, and its form in URLs. */
export const host = loopback();
export const urlHost = inUrl(host);
const LOWEST = 20_000;
const HIGHEST = 25_000;
/** A process reserves a port by binding the UDP port this far above it. The kernel ends the reservation with the process. */
const RESERVATION_OFFSET = 6_500;
const MAX_ATTEMPTS = 1_000;

/** `count` different ports that are free for TCP and UDP, and reserved until this process ends. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let attempt = 0; attempt < MAX_ATTEMPTS && ports.length < count; attempt++) {
    const port = randomInt(LOWEST, HIGHEST);
    // Reserve first: the other checks occupy the port for a moment, which could disturb its owner.
    if ((await reserve(port)) && (await isFree(port)) && (await freeForUdp(port))) ports.push(port);
  }
  if (ports.length < count)
    throw new Error(`found fewer than ${count} free ports between ${LOWEST} and ${HIGHEST}`);
  return ports;
}

/** Keeps `freePorts` from returning this port, in every process. False if the port is already reserved. */
export async function reserve(port: number): Promise<boolean> {
  const socket = await bindUdp(port + RESERVATION_OFFSET);
  socket?.unref();
  return socket !== null;
}

/** Whether the port is free for TCP. */
export const isFree = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, host, () => server.close(() => resolve(true)));
  });

async function freeForUdp(port: number): Promise<boolean> {
  const socket = await bindUdp(port);
  await socket?.[Symbol.asyncDispose]();
  return socket !== null;
}

/** Null if the port is in use. */
const bindUdp = (port: number): Promise<Socket | null> =>
  new Promise((resolve) => {
    const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
    socket.once('error', () => socket.close(() => resolve(null)));
    socket.bind(port, host, () => resolve(socket));
  });
