// `node scripts/dev/gateway.ts VOLUME SESSION LEADER_URL LOGGERS_URL CONSUL_URL TOKENS`: the pod that `skaffold dev` adds to the chart
// (k8s/dev/values.yaml). No edit restarts it, so it can be the end of the port-forwards, and keep the edits.
// It adds the tokens in the folder TOKENS to the developer's requests. If TOKENS is empty, it adds none.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createConsulProxy, createProxy, type TokenSource } from './proxy.ts';
import { createSourceServer, prepareVolume } from './sources.ts';

const API_PORT = 8080;
const CONSUL_PORT = 8500;
const SOURCES_PORT = 8090;
/** A port-forward reaches this address, but no other pod does. */
const LOOPBACK = '127.0.0.1';
const LEADER_WAIT_MS = 120_000;

const [volume = '', session = '', leader = '', loggers = '', consul = '', tokens = ''] =
  process.argv.slice(2);

/** Reads the file each time, because a Secret may be replaced. An open install has no such file. */
const tokenIn =
  (file: string): TokenSource =>
  () => {
    try {
      return tokens === '' ? null : readFileSync(join(tokens, file), 'utf8').trim();
    } catch {
      return null;
    }
  };

createProxy({
  leader: new URL(leader),
  loggers: new URL(loggers),
  leaderWaitMs: LEADER_WAIT_MS,
  token: tokenIn('api'),
}).listen(API_PORT, LOOPBACK);
createConsulProxy(new URL(consul), tokenIn('consul')).listen(CONSUL_PORT, LOOPBACK);
createSourceServer(prepareVolume(volume, 'src', session)).listen(SOURCES_PORT);
// A container's first process ignores signals for which it has no handler.
process.on('SIGTERM', () => process.exit());
