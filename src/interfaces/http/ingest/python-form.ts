// Python's logging.handlers.HTTPHandler posts one record as a form. curl names the same content type for any body, so the fields decide.

/** A larger form is stored as it is: decoding it would hold the event loop. */
const FORM_MAX_BYTES = 512 * 1024;
const FIELDS_MAX = 1000;
const REQUIRED = ['name', 'msg', 'levelname', 'created'];

/** The record as JSON, with time, level and message before all its fields; null if the body is no such form. */
export function pythonRecordOf(body: Buffer): Buffer | null {
  if (body.length > FORM_MAX_BYTES) return null;
  const text = body.toString('latin1');
  if (!/^[!-~]+$/.test(text) || text.split('&', FIELDS_MAX + 1).length > FIELDS_MAX) return null;
  const form = new URLSearchParams(text);
  if (!REQUIRED.every((name) => form.has(name))) return null;
  const fields = new Map<string, string | null>([
    ['time', new Date(Number(form.get('created')) * 1000).toJSON()],
    ['level', form.get('levelname')],
    // Python adds `message`, which has the arguments filled in, only if another handler has formatted the record.
    ['message', form.get('message') ?? form.get('msg')],
  ]);
  form.delete('message');
  for (const [given, value] of form) {
    // A field of the application may have one of the names above.
    const name = fields.has(given) ? `extra.${given}` : given;
    if (fields.has(name)) return null;
    fields.set(name, value);
  }
  return Buffer.from(JSON.stringify(Object.fromEntries(fields)));
}
