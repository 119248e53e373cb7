// The programs that `npm run bench` compares the loggers and the collector with.
import { findTool } from '../../src/tools/local-cluster/tools/tool.ts';
import { runGo } from './go.ts';

const VICTORIA_LOGS_VERSION = 'v1.52.2';

const find = (command: string, variable: string, install: string): Promise<string> =>
  findTool({
    command,
    variable,
    install,
    sources: [
      {
        name: 'its Go module',
        directory: `${command}-${VICTORIA_LOGS_VERSION}`,
        async fetch(directory) {
          const main = `github.com/VictoriaMetrics/VictoriaLogs/app/${command}@${VICTORIA_LOGS_VERSION}`;
          await runGo(['install', main], { GOBIN: directory });
        },
      },
    ],
  });

export const findVictoriaLogs = (): Promise<string> =>
  find(
    'victoria-logs',
    'VICTORIA_LOGS_BIN',
    'VictoriaLogs (https://docs.victoriametrics.com/victorialogs/quickstart)',
  );

export const findVlagent = (): Promise<string> =>
  find('vlagent', 'VLAGENT_BIN', 'vlagent (https://docs.victoriametrics.com/victorialogs/vlagent)');
