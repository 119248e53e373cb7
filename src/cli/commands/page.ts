// dlog page: serves the loggers' page on this machine, and adds dlog's token to its requests, so the browser never holds one. The address
// has a random path, without which other users of the machine and pages of other sites get nothing. Of a link it uses only the
// search: the loggers are those that dlog finds, so a link cannot send the token anywhere.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { accessOf, Http, type HttpResponse } from '../../client/internal.ts';
import { PROBLEM } from '../../common/contract/index.ts';
import { LoggerError, messageOf, problemOf } from '../../common/errors.ts';
import { wholeNumber } from '../../common/lib/option-values.ts';
import { type CommandContext, deadlineOf, type Given } from '../context.ts';
import { examples, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { jsonLine, line } from '../output.ts';
import { type MatchOptions, type SearchContext, searching, withMatchOptions } from './matching.ts';

const HOST = '127.0.0.1';
const CONNECT_TIMEOUT_MS = 5000;
/** For live tails. The page has its own deadlines for other calls. */
const ANSWER_TIMEOUT_MS = 24 * 3_600_000;
const BODY_MAX_BYTES = 1024 * 1024;
const REQUEST_FIELDS = ['accept', 'content-type', 'if-none-match', 'last-event-id', 'prefer'];
const HOP_FIELDS = ['connection', 'keep-alive', 'transfer-encoding'];
/** Windows' `explorer` does not open an address that has parameters. */
const OPENERS: Partial<Record<NodeJS.Platform, readonly [command: string, ...before: string[]]>> = {
  darwin: ['open'],
  win32: ['rundll32', 'url.dll,FileProtocolHandler'],
};
/** A whole address, or its part from the search on. */
const LINK = /^(https?:\/\/|\/?\?\w+=)/i;
/** The & of a link that was copied from HTML, from a chat's markup or from Go's JSON, perhaps escaped twice. */
const ESCAPED_AMPERSAND = /(?:&|\\u0026)(?:amp;|#0*38;|#x0*26;)*/gi;

type Options = MatchOptions & { readonly port: number };

export function addPageCommand(dlog: Parent): void {
  const ofQuery = searching<Options>((context) => serve(context, searchOf(context)));
  runs(
    withMatchOptions(dlog.command('page'))
      .summary('open the web UI in a browser, with your permissions')
      .description(
        'Serves the web UI at 127.0.0.1 until you interrupt it, and prints its address. On a terminal, also opens a browser. The web UI has the same permissions as dlog, and switches to another logger if one fails. Instead of a query, you can pass a link from the web UI or from an alert. dlog then runs the search from that link on your loggers, and never contacts the host in the link.',
      )
      .option('--port <n>', 'local port; 0 picks a free port', wholeNumber(0, 65_535), 0)
      .addHelpText('after', examples('dlog page --kube', "dlog page --kube '?topic=pods*&q=timeout'")),
    {
      ...ofQuery,
      check: (given) => checkLink(given) ?? ofQuery.check?.(given) ?? null,
      act(context) {
        const { operands, options, podNamespaces } = context.invocation;
        const link = linkIn(operands);
        if (link !== null) return serve(context, link.search + link.hash);
        const isSearch = operands.length > 0 || podNamespaces.length > 0 || narrows(options);
        return isSearch ? ofQuery.act(context) : serve(context, '');
      },
    },
  );
}

const narrows = ({ since, until, topic, allTopics, fromCluster }: Options): boolean =>
  (since ?? until ?? topic ?? allTopics ?? fromCluster) !== undefined;

const linkIn = ([first = '']: readonly string[]): URL | null =>
  LINK.test(first) ? URL.parse(first.replace(ESCAPED_AMPERSAND, '&'), `http://${HOST}`) : null;

const checkLink = ({ operands, options }: Given<Options>): string | null =>
  linkIn(operands) !== null && (operands.length > 1 || narrows(options))
    ? 'a link already contains its query, time range and topics: pass only the link, in quotes'
    : null;

/** As the page's address has it. */
export function searchOf({ matches: { query, since, until, topics }, invocation }: SearchContext): string {
  const time = (ms?: number): string | undefined => (ms === undefined ? ms : new Date(ms).toISOString());
  const parts = {
    topic: topics?.join() ?? invocation.client.topic,
    // The sidebar shows a namespace as picked only outside of parentheses.
    q: query.replace(/(?<=^| )\(((?:namespace|cluster):="[\w-]+")\)(?=$| AND \(cluster:="[\w-]+"\)$)/g, '$1'),
    // The page's default is the last hour, which may be after `until`.
    since: time(since) ?? (until === undefined ? undefined : 'all'),
    until: time(until),
  };
  return `?${new URLSearchParams(Object.entries(parts).filter(([, value]) => value) as [string, string][])}`;
}

async function serve(context: CommandContext<Options>, search: string): Promise<void> {
  const { client, options, invocation, terminal } = context;
  const { members } = await client.status({ signal: deadlineOf(context) });
  const given = [options.target ?? []].flat();
  const http = new Http(CONNECT_TIMEOUT_MS, accessOf(options), options.dial ?? null, invocation.timeoutMs);
  const proxy = new PageProxy(http, given.length > 0 ? given : members.flatMap(({ api }) => api ?? []));
  const server = createServer((request, response) => void proxy.answer(request, response));
  try {
    await once(server.listen(invocation.options.port, HOST), 'listening').catch((cause) => {
      throw new CliError('failed', messageOf(cause), { cause, hint: 'choose another port with --port' });
    });
    const url = `http://${HOST}:${(server.address() as AddressInfo).port}${proxy.prefix}/${search}`;
    terminal.out(invocation.json ? jsonLine({ url }) : line(url));
    if (!invocation.json)
      terminal.note('dlog: this address grants your permissions; to share a search, use Copy link');
    const [opener, ...before] = OPENERS[process.platform] ?? ['xdg-open'];
    if (terminal.isScreen && !invocation.json)
      spawn(opener, [...before, url], { stdio: 'ignore', detached: true })
        .on('error', () => terminal.note('dlog: open this address in a browser'))
        .unref();
    if (!terminal.signal.aborted) await once(terminal.signal, 'abort');
  } finally {
    server.close().closeAllConnections();
    await http.close();
  }
}

class PageProxy {
  readonly prefix = `/${randomBytes(16).toString('hex')}`;
  readonly #http: Http;
  /** The one that answered last comes first. */
  #loggers: readonly string[];

  constructor(http: Http, loggers: readonly string[]) {
    this.#http = http;
    this.#loggers = loggers;
  }

  /** Does not reject. */
  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url = '', method, headers } = request;
    if (!url.startsWith(`${this.prefix}/`))
      return refuse(
        response,
        new LoggerError(
          'not-found',
          'use the address that dlog page has printed, or give this link to dlog page',
        ),
      );
    if ('transfer-encoding' in headers || Number(headers['content-length']) > BODY_MAX_BYTES)
      return refuse(response, new LoggerError('body-too-large'));
    let failure: unknown;
    for (const logger of this.#loggers)
      try {
        return await this.#pass(logger, request, response);
      } catch (error) {
        if (response.headersSent || response.closed) return void response.destroy();
        this.#loggers = [...this.#loggers.filter((other) => other !== logger), logger];
        if (method !== 'GET') return refuse(response, new LoggerError('outcome-unknown', messageOf(error)));
        failure = error;
      }
    refuse(response, new LoggerError('not-ready', `no logger answers: ${messageOf(failure)}`));
  }

  /** Follows one redirect, since the browser cannot reach the leader. */
  async #pass(logger: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const left = new AbortController();
    response.once('close', () => left.abort());
    const fields = Object.entries(request.headers).filter(([name]) => REQUEST_FIELDS.includes(name));
    const call = {
      method: request.method as 'GET',
      path: String(request.url).slice(this.prefix.length),
      headers: Object.fromEntries(fields) as Record<string, string>,
      toLogger: true,
      ...(request.method !== 'GET' && { body: await buffer(request) }),
    };
    const limits = { timeoutMs: ANSWER_TIMEOUT_MS, signal: left.signal };
    const relay = ({ status, headers, body }: HttpResponse): Promise<void> => {
      const kept = Object.entries(headers).filter(([name]) => !HOP_FIELDS.includes(name));
      response.writeHead(status, Object.fromEntries(kept)).flushHeaders();
      return pipeline(body, response);
    };
    await this.#http.request(logger, call, limits, (answer) => {
      const leader = answer.status === 307 ? URL.parse(String(answer.headers.location)) : null;
      // With another scheme, the token might travel unencrypted.
      return leader !== null && logger.startsWith(leader.protocol)
        ? this.#http.request(leader.origin, call, limits, relay)
        : relay(answer);
    });
  }
}

function refuse(response: ServerResponse, error: LoggerError): void {
  response.writeHead(error.kind.status, { 'content-type': PROBLEM }).end(JSON.stringify(problemOf(error)));
}
