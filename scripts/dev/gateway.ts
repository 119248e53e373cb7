// `node scripts/dev/gateway.ts VOLUME SESSION LEADER_URL LOGGERS_URL`: the pod that `skaffold dev` adds to the chart (k8s/dev/values.yaml).
// No edit restarts it, so it can be the end of the port-forward, and keep the edits. It imports nothing from `src`, which may be broken.
import { createProxy } from './proxy.ts';
import { createSourceServer, prepareVolume } from './sources.ts';

const API_PORT = 8080;
const SOURCES_PORT = 8090;
const LEADER_WAIT_MS = 120_000;

const [volume = '', session = '', leader = '', loggers = ''] = process.argv.slice(2);
createSourceServer(prepareVolume(volume, 'src', session)).listen(SOURCES_PORT);
createProxy({ leader: new URL(leader), loggers: new URL(loggers), leaderWaitMs: LEADER_WAIT_MS }).listen(
  API_PORT,
);
// A container's first process ignores signals for which it has no handler.
process.on('SIGTERM', () => process.exit());
