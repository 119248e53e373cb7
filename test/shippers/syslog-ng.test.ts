// syslog-ng with the documented configuration, while the leader is killed: each message must be found.
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { findSyslogNg } from '../../scripts/tools/index.ts';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import type { Owner } from '../support/loggers.ts';
import {
  copyRecipe,
  directoryOf,
  type Install,
  logThroughKill,
  startInstall,
  startShipper,
} from './shipping.ts';

/** The facility `user` with the severity `err`. */
const PRIORITY = 11;
const consul = sharedConsul();

test('syslog-ng ships each message while the leader is killed', async (t) => {
  const install = await startInstall(t, consul());
  const [port = 0] = await freePorts(1);
  await startSyslogNg(t, port, install);
  const socket = await eventually('syslog-ng listens', () => connection(port));
  socket.on('error', (error) => t.diagnostic(error.message));
  t.after(async () => void socket.destroy());
  await logThroughKill(t, install, (text) => {
    const message = `<${PRIORITY}>1 ${new Date().toISOString()} web-0 checkout - - - ${text}`;
    socket.write(`${Buffer.byteLength(message)} ${message}`); // RFC 6587: each message after its length
  });
});

async function startSyslogNg(t: Owner, port: number, install: Install): Promise<void> {
  // syslog-ng begins with the first address, so it must move on to another.
  const loggers = [install.leader, install.follower, install.otherFollower];
  const directory = await directoryOf(t);
  const file = (name: string): string => join(directory, name);
  await copyRecipe('syslog-ng.conf', directory, {
    'port(5140)': `port(${port})`,
    '/var/lib/syslog-ng': directory,
    ...Object.fromEntries(loggers.map(({ api }, at) => [`http://127.0.0.1:${8081 + at}`, api])),
  });
  const command = [
    await findSyslogNg(),
    ...['--foreground', '--stderr', '--no-caps', '--cfgfile', file('syslog-ng.conf')],
    ...['--persist-file', file('persist'), '--control', file('control'), '--pidfile', file('pid')],
  ];
  startShipper(t, directory, command, { DLOG_TOKEN: install.token });
}

async function connection(port: number) {
  const socket = connect(port, '127.0.0.1');
  return once(socket, 'connect').then(
    () => socket,
    () => null,
  );
}
