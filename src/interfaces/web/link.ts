// Links for other people. A link has a fixed period, so it shows the same lines tomorrow, and it has no secret.
import { view } from './address.ts';
import { search } from './search/current.ts';
import { searchOf } from './view.ts';

/** `dlog page` serves the page below a random path, which gives its user's rights. */
const SECRET_PATH = /^\/[\da-f]{32}\/$/;

/** `hash` names a record or a view, or is empty. Returns the outcome as a sentence. */
export function copyLink(hash: string): string {
  const isLocal = SECRET_PATH.test(location.pathname);
  const base = isLocal ? 'http://localhost/' : location.origin + location.pathname;
  const done = isLocal ? "Link copied. To open it, run dlog page --kube 'LINK'." : 'Link copied.';
  return copy(base + searchOf({ ...view.peek(), ...search.peek().shownPeriod() }) + hash, done);
}

/** `navigator.clipboard` exists only over HTTPS and on localhost, but a port-forward or a node's address may be neither. */
export function copy(text: string, done: string): string {
  const put = (event: ClipboardEvent): void => {
    event.clipboardData?.setData('text/plain', text);
    event.preventDefault();
  };
  document.addEventListener('copy', put, { once: true });
  const isCopied = document.execCommand('copy');
  document.removeEventListener('copy', put);
  return isCopied ? done : 'The browser refused to copy.';
}
