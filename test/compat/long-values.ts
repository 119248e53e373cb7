// The correction to long values in a list of fields. See corrections.ts.
import type { Answer } from './answers.ts';
import type { Correction } from './corrections.ts';
import { PERIODS } from './generated.ts';
import { isKept } from './kept.ts';

const isCut = ({ value }): boolean => value.length === 256 && !/…[\da-z]+$/.test(value);

/** Those of `dlog fields --json`. */
export const fieldsIn = ({ rows }: Answer) => rows.flatMap((row) => row?.fields ?? row);

const namesWithCutValues = (answer: Answer): string[] =>
  fieldsIn(answer).flatMap((field) => (field?.values?.some(isCut) ? field.name : []));

export const LONG_VALUES: Correction = {
  note: 'Values with the same first 256 characters',
  reason: 'Stack traces that begin alike were counted as one value, and that count was called exact.',
  example: {
    args: ['fields', '--json', ...PERIODS[0].split(' '), '--topic', 'pods*', 'workload:gateway panic'],
  },
  isWrong: (input, answer) =>
    'args' in input && input.args[0] === 'fields' && namesWithCutValues(answer).length > 0,
  keepsTheRest(_input, before, now) {
    const names = namesWithCutValues(before);
    const [former, present] = [before, now].map((answer) => ({
      outcome: answer.outcome,
      fields: fieldsIn(answer).map((field) =>
        names.includes(field.name) ? { ...field, values: [], distinct: 0 } : field,
      ),
    }));
    return isKept(former, present);
  },
};
