// dlog kafka check: does what Kafka's clients do first. They ask one logger where all loggers are, and then connect to the address that each
// logger advertises. With a wrong address, clients seem to connect and fail later, with messages that do not name the cause.

import { ClientError } from '../../client/index.ts';
import { accessOf } from '../../client/internal.ts';
import { messageOf } from '../../common/errors.ts';
import { type HostPort, inUrl, parseHostPort } from '../../common/lib/addresses.ts';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import { ConnectionClosed, KafkaConnection, NotKafka } from '../../interfaces/kafka/client.ts';
import { type CommandContext, deadlineOf, type Given } from '../context.ts';
import { example, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { counted } from '../numbers.ts';
import { hostPort } from '../option-values.ts';
import { jsonLine, line, table } from '../output.ts';
import { addForwardCommand } from './kafka-forward.ts';

/** For one address. */
const ATTEMPT_TIMEOUT_MS = 5_000;
const ALL_TOPICS = {
  topics: null,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
};
/** Metadata leaves out the loggers that are down. */
const ALL_NODES = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true };
/** Each logger names itself when it is asked for a coordinator of transactions. */
const OWN_NODE = { key: '', keyType: 1, coordinatorKeys: [] };

interface Access {
  /** Certificate authorities, or those of Node.js; null: no TLS. */
  readonly tls: { readonly ca?: string } | null;
  readonly token: string;
  readonly signal: AbortSignal;
}

interface Visit {
  /** Node id of the logger that answered. */
  readonly self: number;
  readonly nodes: readonly (HostPort & { readonly nodeId: number })[];
  readonly topic: string;
  /** Its node id; null if none is known, or if it does not serve Kafka clients. */
  readonly leader: number | null;
}

interface NodeReport {
  readonly node: number;
  readonly address: string;
  /** Null if clients can use it. */
  readonly problem: string | null;
}

export function addKafkaCommands(dlog: Parent): void {
  const kafka = dlog
    .command('kafka')
    .summary('check or forward the addresses that Kafka clients use')
    .addHelpText('after', example('dlog kafka check 127.0.0.1:9092'))
    .helpCommand(false);
  runs(
    kafka
      .command('check')
      .summary('check that Kafka clients can reach every logger')
      .description(
        'Connects to a logger as a Kafka client would, and then to the address that each logger advertises. Run this command where your clients run. Exits with 1 if a client could not use every logger.',
      )
      .argument('<address>', 'Kafka bootstrap server, as host:port', hostPort)
      .addHelpText('after', example('dlog kafka check 127.0.0.1:9092')),
    { act: checkKafka, roles: ['read'], check: checkTarget },
  );
  addForwardCommand(kafka);
}

const checkTarget = ({ global: { url, consul, kube } }: Given): string | null =>
  url || consul || kube
    ? 'kafka check takes the address as an argument, not by --url, --consul or --kube'
    : null;

async function checkKafka(context: CommandContext, address: string): Promise<void> {
  const { invocation, terminal } = context;
  const { access, visit } = await firstVisit(address, context);
  const inOrder = visit.nodes.toSorted((a, b) => a.nodeId - b.nodeId);
  const nodes = await Promise.all(inOrder.map((node) => checkNode(node, access)));
  const security = `${access.token === '' ? '' : 'SASL_'}${access.tls === null ? 'PLAINTEXT' : 'SSL'}`;
  const { topic, leader } = visit;
  terminal.out(
    invocation.json
      ? jsonLine({ topic, leader, security, nodes })
      : `${line(`topic              ${topic}`)}security.protocol  ${security}\n\n${nodeTable(nodes, leader)}`,
  );
  const failed = nodes.filter(({ problem }) => problem !== null).length;
  if (failed > 0)
    throw new CliError(
      'kafka-addresses',
      `clients here cannot use ${failed} of ${counted(nodes.length, 'logger')}`,
    );
  if (leader === null)
    throw new ClientError('no-leader', 'no leader serves Kafka clients', { outcome: 'refused' });
}

const nodeTable = (nodes: readonly NodeReport[], leader: number | null): string =>
  table([
    ['NODE', 'ADVERTISED ADDRESS', 'RESULT'],
    ...nodes.map(({ node, address, problem }) => [
      String(node),
      address,
      problem ?? (node === leader ? 'answers, leads' : 'answers'),
    ]),
  ]);

/** Finds out whether the loggers use TLS. A given certificate authority means that they do, so that the token is never sent without it. */
async function firstVisit(
  address: string,
  context: CommandContext,
): Promise<{ access: Access; visit: Visit }> {
  const { token, ca } = accessOf(context.options);
  const authorities = ca();
  const plain: Access = { tls: null, token: token(), signal: deadlineOf(context) };
  const secure: Access = { ...plain, tls: authorities === undefined ? {} : { ca: authorities } };
  const attempt = async (access: Access) => ({
    access,
    visit: await visitLogger(parseHostPort(address) as HostPort, access),
  });
  try {
    if (authorities !== undefined) return await attempt(secure);
    return await attempt(plain).catch((error) => {
      if (error instanceof NotKafka) return attempt(secure);
      throw error;
    });
  } catch (cause) {
    if (cause instanceof ClientError) throw cause;
    throw new CliError('kafka-no-answer', `${address} does not serve Kafka clients: ${problemOf(cause)}`, {
      cause,
    });
  }
}

async function checkNode(
  { nodeId, host, port }: Visit['nodes'][number],
  access: Access,
): Promise<NodeReport> {
  const report = { node: nodeId, address: `${inUrl(host)}:${port}` };
  try {
    const { self } = await visitLogger({ host, port }, access);
    return { ...report, problem: self === nodeId ? null : `leads to node ${self}` };
  } catch (error) {
    return { ...report, problem: problemOf(error) };
  }
}

/** Connects, logs in if there is a token, and asks what clients ask. */
async function visitLogger(address: HostPort, { tls, token, signal }: Access): Promise<Visit> {
  const limited = AbortSignal.any([signal, deadlineSignal(ATTEMPT_TIMEOUT_MS)]);
  const connection = await KafkaConnection.open(address, tls, limited);
  try {
    await connection.ask('ApiVersions', 0, { clientSoftwareName: '', clientSoftwareVersion: '' });
    if (token !== '') await logIn(connection, token);
    const { topics } = await connection.ask('Metadata', 4, ALL_TOPICS).catch((error) => {
      if (error instanceof ConnectionClosed && token === '') throw loginError('the loggers need a token');
      throw error;
    });
    const { brokers } = await connection.ask('DescribeCluster', 2, ALL_NODES);
    const nodes = brokers.map(({ brokerId, host, port }) => ({ nodeId: brokerId, host, port }));
    const own = await connection.ask('FindCoordinator', 1, OWN_NODE);
    const { name = '', partitions = [] } = topics[0] ?? {};
    const leader = partitions[0]?.leaderId ?? -1;
    return { self: own.nodeId, nodes, topic: name ?? '', leader: leader === -1 ? null : leader };
  } finally {
    connection.close();
  }
}

/** With any user name, and the token as the password. */
async function logIn(connection: KafkaConnection, token: string): Promise<void> {
  await connection.ask('SaslHandshake', 1, { mechanism: 'PLAIN' });
  const authBytes = Buffer.from(`\0dlog\0${token}`);
  const { errorCode, errorMessage } = await connection.ask('SaslAuthenticate', 0, { authBytes });
  if (errorCode !== 0) throw loginError(errorMessage ?? `the login failed with error ${errorCode}`);
}

const loginError = (message: string): ClientError =>
  new ClientError('unauthorized', message, { outcome: 'refused' });

const PROBLEMS: Readonly<Record<string, string>> = {
  ABORT_ERR: 'no response in time',
  EAI_AGAIN: 'unknown host',
  ECONNREFUSED: 'connection refused',
  ENOTFOUND: 'unknown host',
  ERR_SSL_PACKET_LENGTH_TOO_LONG: 'it speaks another protocol',
  ERR_SSL_WRONG_VERSION_NUMBER: 'it speaks another protocol',
};

const problemOf = (error: unknown): string =>
  PROBLEMS[(error as NodeJS.ErrnoException).code ?? ''] ?? messageOf(error);
