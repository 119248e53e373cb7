// dlog kafka forward: a local address for Kafka's clients, through port-forwards to every logger's pod.

import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import type { Dial } from '../../client/index.ts';
import { accessOf } from '../../client/internal.ts';
import { messageOf } from '../../common/errors.ts';
import type { HostPort } from '../../common/lib/addresses.ts';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import { wholeNumber } from '../../common/lib/option-values.ts';
import { KafkaConnection } from '../../interfaces/kafka/client.ts';
import { KafkaForwarder, LOCAL_HOST } from '../../interfaces/kafka/forwarder.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { example, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { jsonLine, line } from '../output.ts';

/** That of the chart's pods. */
const KAFKA_PORT = 9092;
/** The part of --timeout that one connection may take, so that a dead pod leaves time for the others. */
const DIAL_SHARE = 1 / 3;

export function addForwardCommand(kafka: Parent): void {
  runs(
    kafka
      .command('forward')
      .summary('let Kafka clients on this machine reach loggers on Kubernetes')
      .description(
        'Accepts Kafka clients at 127.0.0.1 until you interrupt it, and forwards their connections to all loggers through port-forwards. kubectl port-forward does not work for this, because clients go on to connect to the pod addresses. Requires --kube. The local port does not use TLS, and clients authenticate with their own token.',
      )
      .option('--port <n>', 'local port; 0 picks a free port', wholeNumber(0, 65_535), KAFKA_PORT)
      .addHelpText('after', example('dlog kafka forward --kube --namespace logs')),
    {
      act: forward,
      roles: [],
      relaysTokens: true,
      check: ({ global }) => (global.kube ? null : 'kafka forward needs --kube'),
    },
  );
}

async function forward(context: CommandContext<{ port: number }>): Promise<void> {
  const { options, invocation, terminal } = context;
  const urls = [options.target ?? []].flat().map((url) => new URL(url));
  const bootstrap = urls.map(({ hostname }) => ({ host: hostname, port: KAFKA_PORT }));
  const dial = dialer(context, urls[0]?.protocol === 'https:');
  await Promise.any(bootstrap.map((address) => probe(dial(address), deadlineOf(context)))).catch(
    ({ errors: [cause] }) => {
      throw new CliError('kafka-no-answer', `no logger serves Kafka clients: ${messageOf(cause)}`, {
        cause,
      });
    },
  );
  const forwarder = new KafkaForwarder({
    bootstrap,
    dial,
    onFailure: (error) => terminal.note(`dlog: ${messageOf(error)}`),
  });
  try {
    const port = await forwarder.listen(invocation.options.port).catch((cause) => {
      throw new CliError('failed', messageOf(cause), { cause, hint: 'choose another port with --port' });
    });
    const address = `${LOCAL_HOST}:${port}`;
    terminal.out(invocation.json ? jsonLine({ address }) : line(`bootstrap.servers=${address}`));
    if (!terminal.signal.aborted) await once(terminal.signal, 'abort');
  } finally {
    forwarder.close();
  }
}

function dialer(
  { options, invocation, terminal }: CommandContext,
  hasTls: boolean,
): (address: HostPort) => Promise<Duplex> {
  const ca = accessOf(options).ca();
  return async ({ host, port }) => {
    const signal = AbortSignal.any([terminal.signal, deadlineSignal(DIAL_SHARE * invocation.timeoutMs)]);
    const socket = await (options.dial as Dial)(host, port, signal);
    if (!hasTls) return socket;
    const secure = connectTls({ socket, servername: host, ...(ca !== undefined && { ca }) });
    await once(secure, 'secureConnect', { signal }).catch((error) => {
      secure.destroy();
      throw error;
    });
    return secure;
  };
}

/** A port-forward opens even if nothing listens behind it. */
async function probe(opening: Promise<Duplex>, signal: AbortSignal): Promise<void> {
  const connection = KafkaConnection.over(await opening, signal);
  try {
    await connection.ask('ApiVersions', 0, { clientSoftwareName: '', clientSoftwareVersion: '' });
  } finally {
    connection.close();
  }
}
