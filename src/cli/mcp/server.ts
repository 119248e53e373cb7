// dlog mcp: serves the tools on stdin and stdout. Each call connects as a command of dlog does, so a session outlives an expired login, a
// rotated token file and a lost network, and the agent sees each as the error of one call.
import { finished } from 'node:stream/promises';
import { stripVTControlCharacters } from 'node:util';
import { McpServer } from '@modelcontextprotocol/server';
import { serveStdio } from '@modelcontextprotocol/server/stdio';
import { prettifyError } from 'zod';
import { VERSION } from '../../common/version.ts';
import { parseArguments } from '../arguments.ts';
import { searching } from '../commands/matching.ts';
import { workloadsQueryOf } from '../commands/trouble.ts';
import type { Behaviour, Invocation, Terminal } from '../context.ts';
import { CliError, type Failure, failureOf } from '../failures.ts';
import { RetryLog } from '../retry-log.ts';
import { run } from '../run.ts';
import { answerOf } from './answer.ts';
import { forAgent } from './notes.ts';
import { Session } from './session.ts';
import { argumentsOf, TOOLS, type Tool } from './tools.ts';

/** `parse` parses the command line again. */
export async function serve(parse: () => Invocation, terminal: Terminal): Promise<void> {
  const session = new Session(parse);
  // Pins the context now, since the first call may come hours later. That call reports a failure.
  await session.invocation().catch(() => {});
  const serverOf = (): McpServer => {
    const server = new McpServer({ name: 'dlog', version: VERSION });
    for (const [name, tool] of Object.entries(TOOLS)) {
      // `call` checks the arguments, because the library's errors have neither a code nor a bound.
      const schema = { ...tool.input['~standard'], validate: (value: unknown) => ({ value }) };
      const about = { description: tool.description, annotations: { readOnlyHint: true } };
      server.registerTool(name, { ...about, inputSchema: { '~standard': schema } }, (given, { mcpReq }) =>
        call(tool, given, session, { ...terminal, isScreen: false, progress: null, signal: mcpReq.signal }),
      );
    }
    return server;
  };
  serveStdio(serverOf, { onerror: ({ message }) => terminal.note(`dlog: ${message}`) });
  await finished(terminal.input, { signal: terminal.signal });
}

async function call(tool: Tool, given: unknown, session: Session, outer: Terminal) {
  const [output, notes, retryLog] = [[] as unknown[], [] as string[], new RetryLog()];
  const terminal: Terminal = { ...outer, out: (one) => output.push(one) > 0, note: (one) => notes.push(one) };
  let access: Invocation | undefined;
  let failure: Failure | undefined;
  try {
    access = await session.invocation();
    const { data: input, error } = tool.input.safeParse(argumentsOf(tool, given));
    if (error) throw new CliError('usage', prettifyError(error), { hint: "see the tool's schema" });
    for (const name of tool.commands)
      await run(invocationOf(session, access, name, tool, input), terminal, retryLog);
    if (output.length === 0 && input.since)
      notes.push(`the search covered only the time range of --since ${input.since}`);
  } catch (error) {
    failure = failureOf(error, { retryLog, timeoutMs: access?.timeoutMs ?? 0, writes: false });
    notes.unshift(failure.message, `hint: ${failure.hint}`);
  }
  const text = answerOf(
    session.location,
    stripVTControlCharacters(output.join('')),
    [...new Set(notes)].map(forAgent),
    failure?.code,
  );
  return { content: [{ type: 'text' as const, text }], isError: failure !== undefined };
}

/** `access` says how to reach the loggers, and the command what to ask them. */
function invocationOf(
  session: Session,
  access: Invocation,
  name: string,
  { print, isOfPods }: Tool,
  input: Record<string, unknown>,
) {
  const { query = '', ...rest }: typeof input =
    input.namespace || isOfPods ? input : { topic: '*', ...input };
  const flags = print ? ['namespace', 'since', 'until', 'topic'] : Object.keys(rest);
  // No value can become a flag: each follows its flag's `=`, and the query follows `--`.
  const words = flags.flatMap((flag) => (rest[flag] ? `--${flag}=${rest[flag]}` : []));
  const command = parseArguments([...name.split(' '), ...words, '--', String(query)], {}) as Invocation;
  const queryOf = isOfPods && workloadsQueryOf;
  const { act } = print
    ? (searching((context) => print(context, input), undefined, queryOf) as Behaviour)
    : command.behaviour;
  // An agent waits for each call, and sees no progress.
  const invocation = { ...command, timeoutMs: access.timeoutMs, isTimeoutGiven: true };
  const behaviour: Behaviour = {
    roles: ['read'],
    act(context) {
      session.found(context);
      return act({ ...context, invocation });
    },
  };
  const client = { ...access.client, ...command.client };
  return { ...access, behaviour, client, podNamespaces: command.podNamespaces };
}
