// dlog start, serve and mcp, for the help and for completion. bin/dlog.js runs the first two as programs of their own, and main.ts the last.
import type { CommandContext } from '../context.ts';
import { example, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';

export function addServerCommands(dlog: Parent): void {
  runs(
    dlog
      .command('start')
      .summary('run Consul, three loggers and a producer on this machine')
      .description(
        'Runs a whole cluster on this machine, as npm start does. dlog start --help lists its flags.',
      )
      .allowUnknownOption()
      .allowExcessArguments()
      .addHelpText('after', example('dlog start --data ./data')),
    { act: misplacedServer, roles: [] },
  );
  runs(
    dlog
      .command('serve')
      .summary('run one logger')
      .description(
        'Runs one logger until it receives SIGTERM or Ctrl-C. This command has no options. Configure it with environment variables such as DLOG_ID, DLOG_PEERS and DLOG_CONSUL_URLS, as in the container image.',
      )
      .addHelpText(
        'after',
        example('DLOG_ID=one DLOG_PEERS=one=127.0.0.1:9090 DLOG_PEER_ADDRESS=127.0.0.1:9090 dlog serve'),
      ),
    { act: misplacedServer, roles: [] },
  );
}

export function addMcpCommand(dlog: Parent): void {
  const mcp = dlog
    .command('mcp')
    .summary('run an MCP server on stdio, so that a coding agent can search with your permissions')
    .description(
      'Runs a Model Context Protocol (MCP) server on stdio, so that a coding agent can search the logs with your permissions.',
    );
  runs(mcp.addHelpText('after', example('dlog mcp --kube')), { act: async () => {}, roles: [] });
}

/** bin/dlog.js runs `start` and `serve` itself, unless dlog's options come with them. The image does not contain it. */
async function misplacedServer({ invocation: { command } }: CommandContext): Promise<void> {
  const hint = `write dlog ${command} first, and see dlog ${command} --help`;
  throw new CliError(
    'usage',
    `${command} takes none of the global options, and is not available in the container image`,
    {
      hint,
    },
  );
}
