// What an erased line keeps in each of its stored forms: its time, its source and its stream.
import { ERASED_TEXT } from '../../common/contract/erasure.ts';
import { ENTRY_HEADERS } from '../../common/contract/loki.ts';
import { isObject, membersIn } from '../../common/lib/shapes.ts';
import type { Remains } from '../../storage/cleaner/index.ts';

const ERASED = Buffer.from(ERASED_TEXT);
const STREAM = 'log.iostream';

export const ERASED_LINE: Remains = {
  text: ERASED,
  fieldsOf: (fields) => Buffer.from(JSON.stringify(streamIn(membersIn(String(fields))))),
  keepsHeader: (name) => name === ENTRY_HEADERS.time || name.startsWith(ENTRY_HEADERS.label),
  // The value of a Loki entry is the program's own text, whatever it looks like.
  valueFor: (former, hasHeaders) => (hasHeaders ? ERASED : erasedValue(former)),
};

/** The member `attributes` with nothing but the stream. */
function streamIn({ attributes }: Readonly<Record<string, unknown>>): object {
  const stream = isObject(attributes) ? attributes[STREAM] : null;
  return ['stdout', 'stderr', 'event'].some((name) => name === stream)
    ? { attributes: { [STREAM]: stream } }
    : {};
}

/** A record in OTLP's JSON form has its time and source in its value. */
function erasedValue(value: Buffer | null): Buffer {
  const members = membersIn(String(value));
  const { time, service, observedTime, severityNumber, resource, scope } = members;
  if (!isObject(resource) || !isObject(resource.attributes)) return ERASED;
  // A search recognizes the form by one of these two.
  const mark = observedTime === undefined ? { severityNumber } : { observedTime };
  const rest = { ...streamIn(members), ...mark, resource, scope };
  return Buffer.from(JSON.stringify({ time, service, message: ERASED_TEXT, ...rest }));
}
