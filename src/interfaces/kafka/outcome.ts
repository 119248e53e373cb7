// The result of changing a topic, as the responses of several APIs carry it.
import { type ErrorCode, LoggerError } from '../../common/errors.ts';
import { loopShare } from '../../common/lib/loop-share.ts';
import { errorCodeOf, KAFKA_ERRORS } from './errors.ts';
import type { KafkaContext, Outcome } from './types.ts';

export const outcome = (errorCode: number, errorMessage: string | null = null): Outcome => ({
  errorCode,
  errorMessage,
});

export const DONE = outcome(KAFKA_ERRORS.NONE);

/** Admin clients repeat a request only after these, not after the codes for producers. */
const FOR_ADMINS: Partial<Record<ErrorCode, number>> = {
  'not-leader': KAFKA_ERRORS.NOT_CONTROLLER,
  'no-leader': KAFKA_ERRORS.NOT_CONTROLLER,
  'not-ready': KAFKA_ERRORS.NOT_CONTROLLER,
  'shutting-down': KAFKA_ERRORS.NOT_CONTROLLER,
  'outcome-unknown': KAFKA_ERRORS.REQUEST_TIMED_OUT,
};

export function failed(error: unknown): Outcome {
  if (!(error instanceof LoggerError)) throw error;
  return outcome(FOR_ADMINS[error.code] ?? errorCodeOf(error), error.message);
}

/** Java's admin client repeats a change after NOT_CONTROLLER until its time-out, and never shows why, such as a logger that is too old. */
export function warnIfDeferred<Result extends Outcome>(
  result: Result,
  { clientId, warn }: KafkaContext,
): Result {
  const { errorCode, errorMessage } = result;
  if (errorCode === KAFKA_ERRORS.NOT_CONTROLLER && errorMessage !== null)
    warn(
      errorMessage,
      { event: 'kafka-change-deferred', clientId, detail: errorMessage },
      'A client cannot create or change a topic yet',
    );
  return result;
}

/** The keys that occur more than once. Kafka refuses all entries of a request with such a key, in one answer. */
export function repeated(keys: readonly string[]): ReadonlySet<string> {
  const seen = new Set<string>();
  return new Set(keys.filter((key) => seen.has(key) || !seen.add(key)));
}

/** Answers each distinct entry of a request, one after another. */
export async function eachOnce<Entry, Answer>(
  entries: readonly Entry[],
  keyOf: (entry: Entry) => string,
  answerOf: (entry: Entry, refusal: Outcome | null) => Promise<Answer>,
): Promise<Answer[]> {
  const duplicates = repeated(entries.map(keyOf));
  const answers: Answer[] = [];
  for (const [key, entry] of new Map(entries.map((one) => [keyOf(one), one]))) {
    if (loopShare.spent()) await loopShare.turn();
    answers.push(await answerOf(entry, duplicates.has(key) ? DUPLICATE : null));
  }
  return answers;
}

const DUPLICATE = outcome(KAFKA_ERRORS.INVALID_REQUEST, 'The request names this resource more than once');
