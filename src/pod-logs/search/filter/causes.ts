// The cause of a record: its error field, or the exception in its stack trace. It is masked and read as a pattern is.
import { maskOf } from '../fields/mask.ts';
import { exceptionIn } from '../fields/traces.ts';
import { type Ingredient, type PatternReader, patternReaderOf } from './patterns.ts';

export const CAUSE_FIELD = '_cause';

const FIELDS = {
  type: 'err.type err.name error.type error.kind error.name exception.type',
  error:
    'err error err.message error.message exception exception.message exception.exc_value fields.error panic',
  trace: 'err.stack error.stack error.stack_trace exception.stacktrace exc_info stack stack_trace @x',
} as const;

/** Loggers write these where nothing has failed. */
const NO_ERROR = /^(?:\P{L}*|null|<nil>|none|true|false)$/iu;

function causeReaderOf(mask: (text: string) => string): PatternReader {
  const ingredientOf = (fields: string, needsTrace: boolean): Ingredient => ({
    fields: fields.split(' '),
    seesPairs: true,
    read(value, isIndexed) {
      const hasLines = value.includes('\n');
      // Placeholders hide words that tell the lines of a trace apart.
      if (hasLines && isIndexed && value.includes('\ufffd')) return undefined;
      const text = (hasLines ? exceptionIn(value) : null) ?? (needsTrace ? '' : value);
      return NO_ERROR.test(maskOf(text)) ? null : mask(text);
    },
  });
  const ingredients = [FIELDS.type, FIELDS.error, FIELDS.trace, 'message'];
  return patternReaderOf(
    ingredients.map((fields, at) => ingredientOf(fields, at > 1)),
    ([type, error, trace, message]) => {
      // A trace in a line of text may quote code with pairs, so it wins over them.
      if (message !== null) return message;
      if (error === null) return trace === null ? '' : trace;
      if (error === undefined || type === undefined) return undefined;
      return type === null || error.startsWith(type) ? error : `${type}: ${error}`;
    },
  );
}

/** Both give an empty text for a record without a cause. */
export const CAUSES = causeReaderOf(maskOf);
export const UNMASKED_CAUSES = causeReaderOf((text) => text.trim().replace(/\n.*/s, ''));
