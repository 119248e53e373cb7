// The dialogs: the target of a transfer, and the token.

import { messageOf, token, transferTo, useToken, whenTokenWanted } from './api.js';
import { byId, element, say } from './dom.js';

/** @import { Status } from '../contract/index.ts' */

/** @type {Status['members']} */
let members = [];

/** @param {(text: string) => void} onBegun */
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
      const { epoch, to } = await transferTo(byId('transfer-to', HTMLSelectElement).value || null);
      dialog.close();
      onBegun(`${to} will lead in epoch ${epoch}.`);
    } catch (error) {
      say(byId('transfer-error'), `The transfer did not begin: ${messageOf(error)}`);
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
  return leader === null ? 'There is no leader.' : `To transfer leadership, open the page of ${leader.id}.`;
}

/** @param {() => void} onToken */
export function makeToken(onToken) {
  const dialog = byId('token', HTMLDialogElement);
  const value = byId('token-value', HTMLInputElement);
  /** @param {string} reason */
  const open = (reason) => {
    say(byId('token-reason'), reason);
    value.value = token() ?? '';
    byId('token-forget').hidden = token() === null;
    dialog.returnValue = '';
    if (!dialog.open) dialog.showModal();
  };
  /** @param {string} text */
  const use = (text) => {
    useToken(text);
    dialog.close('used');
    onToken();
  };
  let wasDismissed = false;
  whenTokenWanted((reason) => {
    // Opens only once by itself: a user who closes it without a token can open it with the button.
    if (!wasDismissed && !dialog.open) open(reason);
  });
  byId('token-open').addEventListener('click', () => open(''));
  byId('token-cancel').addEventListener('click', () => dialog.close());
  dialog.addEventListener('close', () => {
    wasDismissed = dialog.returnValue !== 'used';
  });
  byId('token-forget').addEventListener('click', () => use(''));
  byId('token-form').addEventListener('submit', (event) => {
    event.preventDefault();
    use(value.value.trim());
  });
}
