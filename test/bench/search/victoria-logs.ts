// The same questions to VictoriaLogs. A term without a field covers all fields for us, so it does here too (`*:`).
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { processorSeconds, untilQuiet } from '../usage.ts';
import { type LineSet, RARE_WORD, type Written } from './lines.ts';
import {
  type Ask,
  allTimed,
  diskBytesOf,
  EXPRESSION,
  type Figures,
  linesOf,
  post,
  SUBSTRING,
  sum,
  textAt,
  type Work,
} from './work.ts';

const START_TRIES = 300;

async function freeAddress(): Promise<string> {
  await using server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function asks(url: string, { service, instance }: LineSet, traceId: string): Record<Work, Ask> {
  const ask = async (query: string): Promise<string[]> =>
    linesOf(await textAt(`${url}/select/logsql/query?${new URLSearchParams({ query })}`));
  const rows = (query: string) => async () => (await ask(query)).length;
  const total = (query: string) => async () =>
    sum((await ask(query)).map((row) => Number(JSON.parse(row).n)));
  const counts = (filter: string): Ask => total(`${filter} | stats by (_time:1m, level) count() as n`);
  return {
    word: rows(`*:${RARE_WORD}`),
    trace: rows(`trace_id:=${traceId}`),
    errors: rows(`{${service}="checkout"} level:=50 | sort by (_time desc) limit 100`),
    substring: rows(`*:~"${SUBSTRING}"`),
    expression: rows(`*:~${JSON.stringify(EXPRESSION)}`),
    common: counts('*:completed'),
    status: counts('res.statusCode:=404'),
    range: counts('ms:>395'),
    not: counts('NOT *:completed'),
    values: total(`* | stats by (${instance}) count() as n`),
    p99: total(`ms:* | stats by (${service}) quantile(0.99, ms) as p99, count() as n`),
    newest: rows('* | sort by (_time desc) limit 100'),
    context: rows(`trace_id:=${traceId} | stream_context before 10 after 10`),
  };
}

export interface Peer extends AsyncDisposable {
  readonly url: string;
  readonly pid: number;
  /** Runs `send`, and waits until the lines are on disk and merged. */
  ingest(send: () => Promise<void>): Promise<Omit<Figures, 'works'>>;
}

export async function startVictoriaLogs(program: string, directory: string): Promise<Peer> {
  const address = await freeAddress();
  const url = `http://${address}`;
  const flags = [
    `-httpListenAddr=${address}`,
    `-storageDataPath=${directory}`,
    '-retentionPeriod=100y',
    '-futureRetention=100y',
    '-loggerLevel=ERROR',
  ];
  const child = spawn(program, flags, { stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(child, 'exit');
  const pid = child.pid as number;
  const isUp = async (): Promise<boolean> => (await textAt(`${url}/health`).catch(() => null)) !== null;
  for (let tries = 0; tries < START_TRIES && !(await isUp()); tries += 1) await sleep(100);
  return {
    url,
    pid,
    async ingest(send) {
      const fromMs = performance.now();
      await send();
      await textAt(`${url}/internal/force_flush`);
      const ingestSeconds = (performance.now() - fromMs) / 1000;
      // It writes its last parts to disk after some seconds, and then merges them.
      await sleep(10_000);
      await untilQuiet([pid]);
      return {
        ingestSeconds,
        ingestProcessorSeconds: processorSeconds(pid),
        diskBytes: diskBytesOf(directory),
      };
    },
    async [Symbol.asyncDispose]() {
      child.kill();
      await exited;
    },
  };
}

export async function victoriaLogs(
  program: string,
  path: string,
  set: LineSet,
  { traceId }: Written,
): Promise<Figures> {
  await using peer = await startVictoriaLogs(program, `${path}.victorialogs`);
  const fields = `_msg_field=msg,log&_time_field=time&_stream_fields=${set.service},${set.instance}`;
  const ingested = await peer.ingest(() => post(path, `${peer.url}/insert/jsonline?${fields}`));
  return { ...ingested, works: await allTimed(asks(peer.url, set, traceId), peer.pid) };
}
