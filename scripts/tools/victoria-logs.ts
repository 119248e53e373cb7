// The program that `npm run bench -- search` compares the loggers with.
import { findTool } from '../../src/stack/tools/tool.ts';
import { runGo } from './go.ts';

const VICTORIA_LOGS_VERSION = 'v1.52.2';

export const findVictoriaLogs = (): Promise<string> =>
  findTool({
    command: 'victoria-logs',
    variable: 'VICTORIA_LOGS_BIN',
    install: 'VictoriaLogs (https://docs.victoriametrics.com/victorialogs/quickstart)',
    sources: [
      {
        name: 'its Go module',
        directory: `victoria-logs-${VICTORIA_LOGS_VERSION}`,
        async fetch(directory) {
          const main = `github.com/VictoriaMetrics/VictoriaLogs/app/victoria-logs@${VICTORIA_LOGS_VERSION}`;
          await runGo(['install', main], { GOBIN: directory });
        },
      },
    ],
  });
