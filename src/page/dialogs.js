// The dialogs: the target of a transfer, and the token.

import { messageOf, Refused, token, transferTo, useToken, whenTokenWanted } from './api.js';
import { forgetQueries } from './completion.js';
import { byId, element, say } from './dom.js';

/** @import { Status } from '../contract/index.ts' */

/** As in security/tokens.ts. A browser cannot even send most other characters. */
const NOT_IN_TOKEN = /[^\x21-\x7e]/u;

/** @type {Status['members']} */
let members = [];

/** @param {(begun: { to: string, epoch: number }) => void} onBegun */
export function makeTransfer(onBegun) {
  const dialog = byId('transfer', HTMLDialogElement);
  byId('transfer-open').addEventListener('click', () => {
    const followers = members.filter(({ role }) => role === 'follower');
    const named = followers.map(({ id, connected, lag }) =>
      element('option', { value: id, disabled: !connected }, `${id}${hint(connected, lag)}`),
    );
    byId('transfer-to').replaceChildren(
      element('option', { value: '' }, 'the most caught-up follower'),
      ...named,
    );
    say(byId('transfer-error'), '');
    dialog.showModal();
  });
  byId('transfer-cancel').addEventListener('click', () => dialog.close());
  byId('transfer-form').addEventListener('submit', async (event) => {
    event.preventDefault();
    const submit = byId('transfer-now', HTMLButtonElement);
    submit.disabled = true;
    try {
      const begun = await transferTo(byId('transfer-to', HTMLSelectElement).value || null);
      dialog.close();
      onBegun(begun);
    } catch (error) {
      const isRefused = error instanceof Refused && error.code !== null && error.code !== 'outcome-unknown';
      const outcome = isRefused ? 'The transfer did not begin' : 'It is unknown whether the transfer began';
      say(byId('transfer-error'), `${outcome}: ${messageOf(error)}`);
    } finally {
      submit.disabled = false;
    }
  });
}

/** @param {boolean} connected @param {number | null} lag */
function hint(connected, lag) {
  if (!connected) return ' (not connected)';
  return lag ? ` (${lag} behind)` : '';
}

/** Only the leader can hand over, so other loggers' pages link to the leader's. @param {Status} status */
export function transferSees({ role, leader, members: present }) {
  members = present;
  const leads = role === 'leader';
  const alone = present.length < 2;
  byId('transfer-open', HTMLButtonElement).disabled = !leads || alone;
  const link = byId('leader-page', HTMLAnchorElement);
  link.hidden = leads || leader === null;
  if (leader !== null && link.href !== `${leader.api}/#cluster`) link.href = `${leader.api}/#cluster`;
  say(byId('transfer-hint'), whyNot(leads, alone, leader));
}

/** @param {boolean} leads @param {boolean} alone @param {Status['leader']} leader */
function whyNot(leads, alone, leader) {
  if (leads) return alone ? 'There is no other member.' : '';
  return leader === null ? 'There is no leader.' : `To transfer leadership, open the web UI of ${leader.id}.`;
}

/**
 * Each change of the token loads the page again, so that no part of it keeps what the former token showed.
 * @param {string} text
 */
function use(text) {
  useToken(text);
  location.reload();
}

/** `notice` tells the user why, once the page has loaded again. */
export function signOut(notice = '') {
  // The address and the earlier queries name topics and values too.
  forgetQueries();
  history.replaceState({ notice }, '', location.pathname);
  use('');
}

export function makeToken() {
  const notice = history.state?.notice;
  history.replaceState(null, '');
  const dialog = byId('token', HTMLDialogElement);
  const value = byId('token-value', HTMLInputElement);
  /** @param {string} reason */
  const open = (reason) => {
    say(byId('token-reason'), reason);
    value.value = token() ?? '';
    byId('token-forget').hidden = token() === null;
    if (!dialog.open) dialog.showModal();
  };
  // The Back button may restore a page that an earlier token has filled.
  const loadedWith = token();
  addEventListener('pageshow', () => token() === loadedWith || location.reload());
  let wasDismissed = false;
  whenTokenWanted((reason) => {
    // Opens only once by itself: a user who closes it without a token can open it with the button.
    if (!wasDismissed && !dialog.open) open(notice || reason);
  });
  byId('token-open').addEventListener('click', () => open(''));
  byId('token-cancel').addEventListener('click', () => dialog.close());
  dialog.addEventListener('close', () => {
    wasDismissed = true;
  });
  byId('token-forget').addEventListener('click', () => signOut());
  byId('token-form').addEventListener('submit', (event) => {
    event.preventDefault();
    const text = value.value.trim();
    const wrong = NOT_IN_TOKEN.exec(text);
    if (wrong === null) return use(text);
    say(
      byId('token-reason'),
      `Character ${wrong.index + 1} (${wrong[0]}) cannot be part of a token. Paste the token without quotes or spaces.`,
    );
  });
}
