// Reports the producer's progress: log lines at a limited rate, metrics, and readiness.
import type { Logger as PinoLogger } from 'pino';
import type { Acknowledgement, ClientError, Retry } from '../client/index.ts';
import { RateLimitedLog } from '../common/lib/rate-limited-log.ts';
import { StartGrace } from '../common/lib/start-grace.ts';
import type { ProducerMetrics } from './metrics.ts';
import type { Numbering, SeriesReport } from './series.ts';

/** Up to this rate, each message has its own line. Above it, there is one line per second. */
const MAX_LINES_PER_SECOND = 20;
const LINE_EVERY_MS = 1000;
/** After this time without an acknowledgement, the producer is not ready. */
const STUCK_MS = 10_000;

/** Acknowledged numbers that are not in a log line yet. */
interface Unlogged {
  readonly first: number;
  readonly offset: number;
  readonly count: number;
}

interface ReportParts {
  readonly out: PinoLogger;
  readonly metrics: ProducerMetrics;
  readonly numbering: Numbering;
  readonly rate: number;
  readonly now?: () => number;
}

export class Report implements SeriesReport {
  readonly #parts: ReportParts;
  readonly #now: () => number;
  readonly #eachLine: boolean;
  readonly #warnings: RateLimitedLog;
  /** A producer starts together with the loggers, and must wait for their first election. */
  readonly #grace: StartGrace;
  readonly #retries: RateLimitedLog;
  /** Since when the producer has waited for an acknowledgement; null if it is not waiting. */
  #waitingSinceMs: number | null;
  #sendingSinceMs: number | null = null;
  #unlogged: Unlogged | null = null;
  #lineMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ReportParts) {
    this.#parts = parts;
    this.#now = parts.now ?? (() => performance.now());
    this.#eachLine = parts.rate > 0 && parts.rate <= MAX_LINES_PER_SECOND;
    this.#warnings = new RateLimitedLog(parts.out);
    this.#grace = new StartGrace(parts.out, this.#now);
    this.#retries = new RateLimitedLog(this.#grace);
    this.#waitingSinceMs = this.#now();
  }

  /** The reason why the producer is not ready, or null. */
  get stuck(): string | null {
    const forMs = this.#waitingSinceMs === null ? 0 : this.#now() - this.#waitingSinceMs;
    return forMs < STUCK_MS ? null : `no message was acknowledged for ${Math.floor(forMs / 1000)} s`;
  }

  sending(_first: number, count: number): void {
    this.#parts.metrics.unacknowledged.set(count);
    this.#sendingSinceMs ??= this.#now();
    this.#waitingSinceMs ??= this.#now();
  }

  acknowledged(first: number, { offset, count, attempts }: Acknowledgement): void {
    const { metrics } = this.#parts;
    const ms = this.#now() - (this.#sendingSinceMs ?? this.#now());
    this.#grace.end();
    this.#sendingSinceMs = null;
    this.#waitingSinceMs = null;
    metrics.acknowledged.inc(count);
    metrics.unacknowledged.set(0);
    metrics.acknowledgementDuration.observe(ms / 1000);
    metrics.lastNumber.set(first + count - 1);
    this.#say({ first, offset, count }, { attempts, ms: Math.round(ms * 10) / 10 });
  }

  retry({ reason, detail, url, attempt }: Retry): void {
    this.#parts.metrics.retries.labels(reason).inc();
    this.#retries.warn(url ?? '', { reason, url, attempt }, `Trying again: ${detail}`);
  }

  resumed(next: number, lastOffset: number | null): void {
    const { out, numbering } = this.#parts;
    const where =
      lastOffset === null
        ? 'the log has no message of this producer'
        : `the last message is at offset ${lastOffset}`;
    out.info({ next, lastOffset }, `Continuing with ${numbering.textOf(next)}: ${where}`);
  }

  failed({ code, message }: ClientError): void {
    this.#parts.metrics.failures.labels(code).inc();
    this.problem(`${code}: ${message}`);
  }

  problem(detail: string): void {
    this.#warnings.warn('', {}, `Problem: ${detail}`);
  }

  /** Logs the remaining numbers, if there are any. */
  end(): void {
    if (this.#unlogged) this.#line(this.#unlogged, {});
  }

  /** Collects numbers until the next line is due. */
  #say(more: Unlogged, facts: object): void {
    this.#unlogged = this.#unlogged ? { ...this.#unlogged, count: this.#unlogged.count + more.count } : more;
    if (this.#eachLine || this.#now() - this.#lineMs >= LINE_EVERY_MS) this.#line(this.#unlogged, facts);
  }

  #line({ first, offset, count }: Unlogged, facts: object): void {
    const { out, numbering } = this.#parts;
    const from = numbering.textOf(first);
    const text = count === 1 ? from : `${from} to ${numbering.textOf(first + count - 1)}`;
    out.info({ offset, count, ...facts }, `Sent ${text}`);
    this.#unlogged = null;
    this.#lineMs = this.#now();
  }
}
