// NATS, which `npm run bench -- WORK --peer nats` measures.
import { cached, findTool, run } from '../../src/tools/local-cluster/tools/tool.ts';
import { runGo } from './go.ts';
import { hashOf } from './kafka.ts';

const SERVER_VERSION = 'v2.15.2';
const FOR_NODE = ['@nats-io/jetstream@3.5.0', '@nats-io/transport-node@3.5.0'];
const INSTALL_TIMEOUT_MS = 300_000;

export const findNatsServer = (): Promise<string> =>
  findTool({
    command: 'nats-server',
    variable: 'NATS_SERVER_BIN',
    install: 'the NATS server (https://nats.io/download)',
    sources: [
      {
        name: 'its Go module',
        directory: `nats-server-${SERVER_VERSION}`,
        async fetch(directory) {
          await runGo(['install', `github.com/nats-io/nats-server/v2@${SERVER_VERSION}`], {
            GOBIN: directory,
          });
        },
      },
    ],
  });

/** Resolves with a directory that has node_modules. */
export const natsForNode = (): Promise<string> =>
  cached(`nats-node-${hashOf(...FOR_NODE)}`, async (directory) => {
    const options = ['--prefix', directory, '--ignore-scripts', '--no-audit', '--no-fund'];
    await run('npm', ['install', ...options, ...FOR_NODE], { timeoutMs: INSTALL_TIMEOUT_MS });
  });
