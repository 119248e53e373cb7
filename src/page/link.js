// Links for other people. A link has a fixed period, so it shows the same lines tomorrow, and it has no secret.
import { say } from './dom.js';
import { currentView } from './navigation.js';
import { shownPeriod } from './shown-period.js';
import { searchOf } from './view.js';

/** `dlog page` serves the page below a random path, which gives its user's rights. */
const SECRET_PATH = /^\/[\da-f]{32}\/$/;

/** @param {string} hash Names a record, or is empty. @param {Element} note Shows the outcome. */
export function copyLink(hash, note) {
  const view = currentView();
  const isLocal = SECRET_PATH.test(location.pathname);
  const base = isLocal ? 'http://localhost/' : location.origin + location.pathname;
  const done = isLocal ? "Link copied. To open it, run dlog page --kube 'LINK'." : 'Link copied.';
  copy(base + searchOf({ ...view, ...shownPeriod(view) }) + hash, note, done);
}

/**
 * `navigator.clipboard` exists only over HTTPS and on localhost, but a port-forward or a node's address may be neither.
 * @param {string} text @param {Element} note @param {string} done
 */
export function copy(text, note, done) {
  /** @param {ClipboardEvent} event */
  const put = (event) => {
    event.clipboardData?.setData('text/plain', text);
    event.preventDefault();
  };
  document.addEventListener('copy', put, { once: true });
  const isCopied = document.execCommand('copy');
  document.removeEventListener('copy', put);
  say(note, isCopied ? done : 'The browser refused to copy.');
}
