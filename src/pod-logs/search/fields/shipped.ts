// The object in which a shipper describes a line's source: `kubernetes`, or OTLP's `resource`. All lines of a container repeat it, and it is
// most of their bytes. So it is parsed once, and then recognized by its text.
import { BoundedCache } from '../../../common/lib/bounded-cache.ts';
import { addJsonFields, FIELDS_MAX, type Fields, readMember, withinBounds } from './json.ts';
import { copiesOf, type Source } from './source.ts';

export const RESOURCE = 'resource.attributes.';
export const KUBERNETES = 'kubernetes.';

export interface Shipped extends Fields {
  readonly isOfKubernetes: boolean;
  /** The object as JSON. Empty if the fields were found one by one. */
  readonly text: string;
  /** The sources that were made of it, by what else their wrapping said. */
  readonly sources: Map<string, Source>;
}

const TEXT_CHARS_MAX = 8 * 1024;
/** For one line, which may repeat the name of the object. */
const TRIES_MAX = 4;
const CACHE_BYTES_MAX = 8 * 1024 * 1024;
/** What each takes of V8's heap, roughly. The first includes two sources. */
const BYTES = { object: 4000, field: 200, character: 2 } as const;

/** Its text is copied with a character for each byte. */
const UNUSUAL = /[^ -~]/;

const cache = new BoundedCache<Shipped>(CACHE_BYTES_MAX);
let latest: Shipped | null = null;

const isShipped = (name: string): boolean =>
  name.length > KUBERNETES.length && (name.startsWith(RESOURCE) || name.startsWith(KUBERNETES));

/** After the brace that closes the one at `open`, unless strings have braces too. -1 if there is none. */
function likelyEnd(text: string, open: number): number {
  let [depth, opening, closing] = [1, text.indexOf('{', open + 1), open];
  while (depth > 0) {
    closing = text.indexOf('}', closing + 1);
    if (closing < 0 || closing - open > TEXT_CHARS_MAX) return -1;
    for (depth -= 1; opening >= 0 && opening < closing; depth += 1) opening = text.indexOf('{', opening + 1);
  }
  return closing + 1;
}

function parsed(name: string, given: string): Shipped | null {
  const fields: Fields = { names: [], values: [] };
  if (UNUSUAL.test(given) || !addJsonFields(`{"${name}":${given}}`, fields)) return null;
  // With braces in strings, the text may reach into the next members.
  if (fields.names.length === 0 || !fields.names.every((one) => one.startsWith(`${name}.`))) return null;
  const [text, names, values] = [
    Buffer.from(given, 'latin1').toString('latin1'),
    copiesOf(fields.names),
    copiesOf(fields.values),
  ];
  const shipped = { names, values, isOfKubernetes: name === 'kubernetes', text, sources: new Map() };
  const chars = names.reduce((sum, { length }) => sum + length, text.length);
  const sizeBytes = BYTES.object + BYTES.field * names.length + BYTES.character * chars;
  return cache.set(text, shipped, sizeBytes);
}

/** The value at `open` of the member `name` at the top of a line. Null if it is no shipper's object, or must be read field by field. */
function shippedAt(text: string, open: number, name: string): Shipped | null {
  const isOfKubernetes = name === 'kubernetes';
  if (isOfKubernetes ? text[open] !== '{' : name !== 'resource' || !text.startsWith('{"attributes":', open))
    return null;
  if (latest === null || text.slice(open, open + latest.text.length) !== latest.text) {
    const own = text.slice(open, Math.max(open, likelyEnd(text, open)));
    latest = cache.get(own) ?? parsed(name, own);
  }
  return latest?.isOfKubernetes === isOfKubernetes ? latest : null;
}

/** The same for fields from `from` on that were not read as one object. Null if there are none. */
export function shippedAmong({ names, values }: Fields, from: number): Shipped | null {
  let found: Fields | null = null;
  for (let field = from; field < names.length; field += 1) {
    if (!isShipped(names[field] as string)) continue;
    found ??= { names: [], values: [] };
    found.names.push(names[field] as string);
    found.values.push(values[field] as string);
  }
  if (found === null) return null;
  const isOfKubernetes = found.names.some((name) => name.startsWith(KUBERNETES));
  return { ...found, isOfKubernetes, text: '', sources: new Map() };
}

const OBJECTS: ReadonlySet<string> = new Set(['kubernetes', 'resource']);

/** Like `addJsonFields`, for a line that may be a wrapping. Returns its shipper's fields, or false if it is no JSON object. */
export function addWrappingFields(line: string, fields: Fields): Shipped | null | false {
  const from = fields.names.length;
  const shipped = addWithinBounds(line, fields);
  if (shipped !== false || line[0] !== '{' || !/"(?:kubernetes|resource)": ?\{/.test(line)) return shipped;
  // Content beyond the bounds of JSON must not cost a line its source.
  const found = addWithinBounds(withinBounds(line, OBJECTS) ?? '', fields);
  if (found) return found;
  fields.names.length = fields.values.length = from;
  return false;
}

function addWithinBounds(line: string, fields: Fields): Shipped | null | false {
  const from = fields.names.length;
  let [shipped, hasKubernetes, triesLeft] = [null as Shipped | null, false, TRIES_MAX];
  const isJson = addJsonFields(line, fields, (name, open) => {
    if (!OBJECTS.has(name)) return null;
    const start = fields.names.length;
    const known = triesLeft-- > 0 ? shippedAt(line, open, name) : null;
    const found = known !== null && start + known.names.length < FIELDS_MAX ? known : null;
    fields.names.push(...(found?.names ?? []));
    fields.values.push(...(found?.values ?? []));
    const end = found === null ? readMember(line, open, name, fields) : open + found.text.length;
    // A shipper may merge the line's members into its own. It puts its `kubernetes` last, and OTLP has none.
    hasKubernetes ||= name === 'kubernetes';
    if (name === (hasKubernetes ? 'kubernetes' : 'resource')) shipped = found ?? shippedAmong(fields, start);
    return end;
  });
  return isJson && (shipped ?? shippedAmong(fields, from));
}
