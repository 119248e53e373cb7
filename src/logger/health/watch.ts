// Runs the checks, and reports what they find: in the log, as a Kubernetes event, and in the status.
import type { Logger as PinoLogger } from 'pino';
import type { Warning, WarningCode } from '../../common/contract/index.ts';
import type { LoggerChange } from '../../common/kubernetes/index.ts';
import type { Check } from './checks.ts';

const LOG_EVERY_MS = 60_000;
const NEW_CAUSE_EVERY_MS = 3000;
/** Kubernetes deletes an event after an hour. */
const EVENT_EVERY_MS = 30 * 60_000;
/** Warnings travel to the other loggers in a frame's header. The longest lists backups and commands. */
const MESSAGE_MAX_CHARS = 2500;

export interface HealthParts {
  readonly id: string;
  readonly out: Pick<PinoLogger, 'warn' | 'info'>;
  readonly record: (event: LoggerChange) => void;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  /** Milliseconds since 1970. */
  readonly wallMs: () => number;
}

interface Watched {
  readonly check: Check;
  /** Null while the check finds nothing. */
  foundMs: number | null;
  warning: Warning | null;
  /** These outlast the warning, so that a state that comes and goes floods neither the log nor the API server. */
  loggedMs: number;
  loggedMessage: string;
  recordedMs: number;
  isLogged: boolean;
}

export class HealthWatch {
  readonly #parts: HealthParts;
  readonly #watched: Watched[] = [];

  constructor(parts: HealthParts) {
    this.#parts = parts;
  }

  add(...checks: readonly Check[]): void {
    const never = Number.NEGATIVE_INFINITY;
    for (const check of checks)
      this.#watched.push({
        check,
        foundMs: null,
        warning: null,
        loggedMs: never,
        loggedMessage: '',
        recordedMs: never,
        isLogged: false,
      });
  }

  /** This logger's own, as of the last look. */
  get warnings(): readonly Warning[] {
    return this.#watched.flatMap(({ warning }) => warning ?? []);
  }

  /** Call this every second. A check that fails or hangs does not hold up the others in this look. */
  async look(): Promise<void> {
    await Promise.all(this.#watched.map(async (watched) => this.#note(watched, await watched.check.find())));
  }

  #note(watched: Watched, message: string | null): void {
    if (message === null) {
      this.#clear(watched);
      return;
    }
    const { id, nowMs, wallMs } = this.#parts;
    const { code, runbook, afterMs = 0 } = watched.check;
    watched.foundMs ??= nowMs();
    const lastedMs = nowMs() - watched.foundMs;
    if (lastedMs < afterMs) return;
    watched.warning = {
      code,
      logger: id,
      message: message.slice(0, MESSAGE_MAX_CHARS).toWellFormed(),
      since: watched.warning?.since ?? Math.round(wallMs() - lastedMs),
      runbook: `docs/how-to/runbooks/${runbook}`,
    };
    this.#announce(watched, watched.warning);
  }

  #announce(watched: Watched, { message, runbook }: Warning): void {
    const { code, namesCause } = watched.check;
    const { out, record, nowMs, wallMs } = this.#parts;
    const hasNewCause = namesCause && message !== watched.loggedMessage;
    if (nowMs() - watched.loggedMs < (hasNewCause ? NEW_CAUSE_EVERY_MS : LOG_EVERY_MS)) return;
    const text = `${message}. See ${runbook}`;
    out.warn({ event: code }, text);
    watched.loggedMs = nowMs();
    watched.loggedMessage = message;
    const isNew = !watched.isLogged;
    watched.isLogged = true;
    if (!isNew && nowMs() - watched.recordedMs < EVENT_EVERY_MS) return;
    record({ reason: 'Warning', cause: reasonOf(code), message: text, timeMs: Math.round(wallMs()) });
    watched.recordedMs = nowMs();
  }

  #clear(watched: Watched): void {
    const { code } = watched.check;
    if (watched.isLogged) this.#parts.out.info({ event: 'resolved', code }, `Resolved: ${code}`);
    watched.foundMs = null;
    watched.warning = null;
    watched.isLogged = false;
  }
}

/** `disk-full` becomes `DiskFull`, as Kubernetes writes reasons. */
const reasonOf = (code: WarningCode): string =>
  code.replaceAll(/(?:^|-)(.)/g, (_, letter: string) => letter.toUpperCase());
