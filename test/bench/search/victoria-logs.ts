// The same work by ripgrep on the file, and by VictoriaLogs.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { untilQuiet } from '../usage.ts';
import { RARE_WORD, type Written } from './lines.ts';
import { diskBytesOf, EXPRESSION, type Figures, linesOf, post, textAt, timed } from './work.ts';

const START_TRIES = 300;

export async function ripgrep(program: string, path: string, { traceId }: Written): Promise<Figures> {
  const grep =
    (...parameters: string[]) =>
    async () =>
      linesOf(spawnSync(program, [...parameters, path], { encoding: 'utf8' }).stdout).length;
  return {
    works: await timed({
      word: grep('-F', RARE_WORD),
      trace: grep('-F', traceId),
      expression: grep(EXPRESSION),
    }),
  };
}

async function freeAddress(): Promise<string> {
  await using server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export async function victoriaLogs(program: string, path: string, { traceId }: Written): Promise<Figures> {
  const [address, directory] = [await freeAddress(), `${path}.victorialogs`];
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
  const ask = async (query: string): Promise<string[]> =>
    linesOf(await textAt(`${url}/select/logsql/query?${new URLSearchParams({ query })}`));
  const rows = (query: string) => async () => (await ask(query)).length;
  try {
    for (
      let tries = 0;
      tries < START_TRIES && (await textAt(`${url}/health`).catch(() => null)) === null;
      tries += 1
    )
      await sleep(100);
    const fromMs = performance.now();
    await post(path, `${url}/insert/jsonline?_msg_field=msg&_time_field=time&_stream_fields=name`);
    await textAt(`${url}/internal/force_flush`);
    const ingestSeconds = (performance.now() - fromMs) / 1000;
    // It writes its last parts to disk after some seconds, and then merges them.
    await sleep(10_000);
    await untilQuiet([child.pid as number]);
    const works = await timed({
      word: rows(RARE_WORD),
      trace: rows(`trace_id:=${traceId}`),
      errors: rows('{name="checkout"} level:=50 | sort by (_time desc) limit 100'),
      counts: async () =>
        (await ask('* | stats by (_time:1m, level) count() as n')).reduce(
          (sum, line) => sum + Number(JSON.parse(line).n),
          0,
        ),
      expression: rows(`~${JSON.stringify(EXPRESSION)}`),
    });
    return { works, ingestSeconds, diskBytes: diskBytesOf(directory) };
  } finally {
    child.kill();
    await exited;
  }
}
