// PHP-FPM passes on the lines of its workers as notices or warnings, whatever their own level is:
//
//   NOTICE: PHP message: PHP Fatal error:  Uncaught TypeError: …
//   [31-Jan-2026 12:00:00] WARNING: [pool www] child 7 said into stderr: "NOTICE: PHP message: PHP Fatal error: …"
import { firstLineOf, HEAD, withPlaceholders } from './failures.ts';

const { raw } = String;

const MESSAGE = 'PHP message: ';
const SAID = ' said into std';

const NOTICE = `(?:NOTICE: )?${MESSAGE}`;
const IS_WRAPPED = new RegExp(raw`^${HEAD}(?:WARNING: \[pool [^\]]{1,128}\] child \ufffd${SAID}|${NOTICE})`);
const WRAPPER = new RegExp(`${SAID}(?:err|out): "(?:${NOTICE})?|${MESSAGE}`);

/** The worker's own line, or null if the message is none of PHP-FPM. */
export function workerLineIn(message: string): string | null {
  if (!message.includes(MESSAGE) && !message.includes(SAID)) return null;
  const line = firstLineOf(message);
  const wrapper = IS_WRAPPED.test(withPlaceholders(line)) ? WRAPPER.exec(line) : null;
  return wrapper === null ? null : line.slice(wrapper.index + wrapper[0].length);
}
