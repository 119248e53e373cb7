// Hints about lines that the caller expects, but that are not in the searched topics. An answer with matches needs them too.
import { AUDIT_TOPIC } from '../../../common/contract/rbac.ts';
import type { SearchHint } from '../../../common/contract/search.ts';
import type { LoggerService } from '../../../storage/operations/index.ts';
import type { Scope } from './scope.ts';

/** `event:audit` or `kind:refusal`, in each spelling of a pair, unless it is negated. */
const ASKS_FOR_AUDIT =
  /(?<![^\s(+])(?<!\bnot\s+)"?(?:event"?\s*[:=]+[\s("']*audit|kind"?\s*[:=]+[\s("']*refusal)(?![\w-])/i;

type Hints = { readonly hints?: readonly SearchHint[] };

function gapHints({ gap }: Scope): SearchHint[] {
  if (gap === null) return [];
  return [{ code: gap.code === 'too-many-topics' ? 'shared-topic' : gap.code, detail: gap.message }];
}

/** Each new topic is undecided for a moment, which is not worth a notice. */
const UNDECIDED_MS = 3000;

/** Tells an event stream when topics are missing, and when they no longer are. */
export class GapNotices {
  #noticed: string | undefined;
  #decidedMs = Number.NEGATIVE_INFINITY;

  /** The event for the present scope. Null if the client knows its state. */
  eventFor(scope: Scope, nowMs = performance.now()): string | null {
    const code = scope.gap?.code;
    if (code !== 'access-unavailable') this.#decidedMs = nowMs;
    else if (nowMs < this.#decidedMs + UNDECIDED_MS) return null;
    if (code === this.#noticed) return null;
    this.#noticed = code;
    return `event: hints\ndata: ${JSON.stringify({ hints: gapHints(scope) })}\n\n`;
  }
}

/** Stored data: before 0.6.0 the audit was among the loggers' own lines, so a search finds old entries there, but no new ones. */
function auditHints(scope: Scope, query: string, { topics }: LoggerService): SearchHint[] {
  const hasAudit = topics.find({ name: AUDIT_TOPIC })?.settings.isAudit;
  if (!hasAudit || !ASKS_FOR_AUDIT.test(query)) return [];
  if (scope.topics.some(({ name }) => name === AUDIT_TOPIC)) return [];
  const detail = `The audit log is in the topic ${AUDIT_TOPIC}, which is searched only if you name it, as with --topic ${AUDIT_TOPIC}.`;
  return [{ code: 'audit-topic', detail }];
}

/** `found` are the hints about the query itself. */
export function withScopeHints(found: Hints, scope: Scope, query: string, service: LoggerService): Hints {
  const hints = [...gapHints(scope), ...auditHints(scope, query, service), ...(found.hints ?? [])];
  return hints.length === 0 ? {} : { hints };
}
