// Starts the producer from its configuration, and stops it.
import pino, { type Logger as PinoLogger } from 'pino';
import { Producer } from '../client/index.ts';
import { PRODUCER_ID_MAX } from '../common/batch/index.ts';
import {
  ConfigError,
  type ProducerConfig,
  producerSettings,
  readConfig,
  unknownVariables,
} from '../common/config.ts';
import { messageOf } from '../common/errors.ts';
import { jsonLog } from '../common/lib/json-log.ts';
import { startProbes } from '../common/lib/probes.ts';
import { asSettingError, EXIT_SOFTWARE, type Running } from '../common/lib/program.ts';
import { withoutUserInfo } from '../common/lib/text.ts';
import { sendableTokensIn } from '../common/lib/token-file.ts';
import {
  type ConsulTrust,
  consulTrustOf,
  type Followed,
  followFile,
  readAuthorities,
} from '../common/security/index.ts';
import { VERSION } from '../common/version.ts';
import { Pace } from '../tools/load/index.ts';
import { createProducerMetrics } from './metrics.ts';
import { Report } from './report.ts';
import { Numbering, Series } from './series.ts';

/** EX_TEMPFAIL: another producer uses this id. If this one were restarted, it would take the id over again. */
const EXIT_FENCED = 75;

/** Rejects with ConfigError if the configuration is invalid. */
export async function startProducer(environment: NodeJS.ProcessEnv): Promise<Running> {
  const config = readConfig(producerSettings, environment);
  const stdout = pino.destination({ fd: 1, sync: false });
  const out = jsonLog(config, stdout);
  for (const warning of unknownVariables(environment)) out.warn(warning);
  const metrics = createProducerMetrics({ version: VERSION, node: process.version });
  const numbering = new Numbering(config.message);
  const report = new Report({ out, metrics, numbering, rate: config.rate });
  const trust = await trustOf(config, out);
  const producer = producerOf(config, report, trust);
  const starting = startProbes({
    host: config.host,
    port: config.port,
    notReady: () => report.stuck,
    metrics: async () => ({
      contentType: metrics.registry.contentType,
      body: await metrics.registry.metrics(),
    }),
  });
  const probes = await asSettingError('DLOG_PRODUCER_PORT', starting);
  out.info(
    { event: 'started', url: probes.url, producerId: String(producer.id), version: VERSION },
    startedLine(config, probes.url),
  );

  const ending = new AbortController();
  const giveUp = new AbortController();
  const series = new Series({
    producer,
    numbering,
    pace: new Pace(config.rate),
    keptId: config.producerId !== null,
    retryMaxMs: config.retryMaxMs,
    report,
  });
  const running = series.run(ending.signal, giveUp.signal).catch((error: unknown) => {
    fail(error, out);
    stdout.flushSync();
    process.exit(exitCodeOf(error));
  });
  return {
    async stop(reason) {
      out.info({ event: 'stopping' }, `Stopping: ${reason}`);
      ending.abort();
      const timer = setTimeout(
        () => giveUp.abort(new Error(`not acknowledged within ${config.shutdownTimeoutMs} ms`)),
        config.shutdownTimeoutMs,
      );
      await running;
      clearTimeout(timer);
      report.end();
      await producer.close();
      trust.stop();
      await probes.close();
      stdout.flushSync();
    },
  };
}

/** The producer's credentials for Consul, and the certificate authorities that it trusts. */
interface Trust {
  readonly ca: Followed<string> | null;
  readonly consul: ConsulTrust;
  stop(): void;
}

async function trustOf(config: ProducerConfig, out: PinoLogger): Promise<Trust> {
  const consul = await consulTrustOf(config, out);
  const ca = await followFile(config.caFile, readAuthorities, {
    variable: 'DLOG_CA_FILE',
    what: "The loggers' certificate authorities",
    log: out,
  });
  return {
    ca,
    consul,
    stop() {
      for (const each of [ca, consul]) each?.stop();
    },
  };
}

function producerOf(config: ProducerConfig, report: Report, { ca, consul }: Trust): Producer {
  const id = config.producerId === null ? undefined : BigInt(config.producerId);
  if (id !== undefined && id > PRODUCER_ID_MAX)
    throw new ConfigError([`DLOG_PRODUCER_ID is ${id}: expected ${producerSettings.producerId.takes}`]);
  const { consulUrls: urls, cluster } = config;
  return new Producer({
    ...(config.target === null
      ? { consul: { urls, cluster, token: consul.token, ca: consul.ca } }
      : { target: config.target }),
    tokenFile: usableTokenFile(config),
    ...(ca !== null && { ca: () => ca.current }),
    ...(id !== undefined && { id }),
    requestTimeoutMs: config.requestTimeoutMs,
    retryMaxMs: config.retryMaxMs,
    onRetry: (retry) => report.retry(retry),
  });
}

/** The client would throw a TypeError, which names no variable and has the exit code of a bug. */
function usableTokenFile({ tokenFile }: ProducerConfig): string {
  try {
    if (tokenFile !== '') sendableTokensIn(tokenFile);
    return tokenFile;
  } catch (error) {
    throw new ConfigError([`DLOG_TOKEN_FILE: ${messageOf(error)}`]);
  }
}

function startedLine({ target, consulUrls, cluster, rate }: ProducerConfig, url: string): string {
  const where = target
    ? target.join(', ')
    : `the leader of cluster ${cluster} in Consul at ${consulUrls.join(', ')}`;
  const pace = rate === 0 ? 'as fast as possible' : `at ${rate} per second`;
  return `Sending to ${withoutUserInfo(where)}, ${pace}; probes and metrics at ${url}`;
}

const codeOf = (error: unknown): unknown => (error as { code?: unknown }).code;

function exitCodeOf(error: unknown): number {
  if (codeOf(error) === 'producer-fenced') return EXIT_FENCED;
  return codeOf(error) === 'epoch-exhausted' ? ConfigError.exitCode : EXIT_SOFTWARE;
}

function fail(error: unknown, out: PinoLogger): void {
  if (codeOf(error) === 'producer-fenced')
    out.fatal({ event: 'fatal' }, 'Another producer uses this id now, so this one stops');
  else out.fatal({ event: 'fatal', err: error }, `Cannot continue: ${messageOf(error)}`);
}
