// The way from a remote cluster to the central install: a network link that can be slow or cut, and HAProxy with TLS behind it.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { guardChild } from '../../src/tools/local-cluster/child.ts';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { Authority } from './authority.ts';

export interface RemoteLink extends AsyncDisposable {
  readonly url: string;
  readonly ca: string;
  /** Added to each round trip. */
  latencyMs: number;
  /** A cut link swallows all bytes, and a connection that has lost any stays dead. */
  isCut: boolean;
}

/**
 * `host` is the address of this machine on which the link listens, and `servers` are HAProxy's lines for its backend. As an Ingress
 * controller does, HAProxy responds with 404 to a path that it has no route for.
 */
export async function startLink(
  directory: string,
  host: string,
  servers: readonly string[],
): Promise<RemoteLink> {
  const authority = await Authority.make('central');
  const { cert, key } = await authority.certificate('logs', { names: [host] });
  const [port, proxyPort] = await freePorts(2);
  const [pem, file] = [join(directory, 'haproxy.pem'), join(directory, 'haproxy.cfg')];
  await writeFile(pem, cert + key);
  const config = [
    'defaults',
    'mode http',
    'timeout connect 2s',
    'timeout client 1m',
    'timeout server 1m',
    'listen logs',
    `bind 127.0.0.1:${proxyPort} ssl crt ${pem}`,
    'http-request return status 404 unless { path /v1/logs }',
    ...servers,
  ];
  await writeFile(file, `${config.join('\n')}\n`);
  const haproxy = spawn('haproxy', ['-db', '-q', '-f', file], { stdio: 'inherit' });
  guardChild(haproxy);
  await once(haproxy, 'spawn');

  const sockets = new Set<Socket>();
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port: proxyPort, noDelay: true });
    let isDead = false;
    for (const [from, to] of [
      [near, far],
      [far, near],
    ]) {
      // Each step waits for the one before, so a change of the latency does not reorder bytes.
      let last: Promise<unknown> = Promise.resolve();
      const later = (step: () => void): void => {
        const due = link.latencyMs > 0 && new Promise((resolve) => setTimeout(resolve, link.latencyMs / 2));
        last = Promise.all([last, due]).then(step);
      };
      sockets.add(from);
      from.on('data', (chunk) =>
        later(() => {
          isDead ||= link.isCut;
          if (!isDead) to.write(chunk);
        }),
      );
      from.on('error', () => {});
      from.on('close', () => {
        sockets.delete(from);
        later(() => (isDead && to === near) || to.end());
      });
    }
  });
  await once(server.listen(port, host), 'listening');
  const link: RemoteLink = {
    url: `https://${host}:${port}`,
    ca: authority.ca,
    latencyMs: 0,
    isCut: false,
    async [Symbol.asyncDispose]() {
      server.close();
      for (const socket of sockets) socket.destroy();
      if (haproxy.kill('SIGKILL')) await once(haproxy, 'exit');
    },
  };
  return link;
}
