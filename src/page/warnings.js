// The warnings of all loggers, each with the runbook that says what to do, and what is open to whom.
import { byId, element, fill } from './dom.js';

/** @import { Opening, Status, Warning } from '../contract/index.ts' */

/** Appends fail in these states. In the others they soon may. */
const URGENT = ['disk-full', 'log-damaged'];

/** @param {Status} status */
export function showWarnings({ id, warnings, open = [] }) {
  // The notice above tells these, and sooner.
  const isTold = (/** @type {Warning} */ { code, logger }) =>
    code === 'no-leader' || (logger === id && ['log-damaged', 'consul-unreachable'].includes(code));
  fill(byId('warnings'), [
    ...warnings.filter((warning) => !isTold(warning)).map(noticeOf),
    ...(open.length > 0 ? [openNoticeOf(open)] : []),
  ]);
}

/** @param {readonly Opening[]} open */
function openNoticeOf(open) {
  return element(
    'p',
    { className: 'notice warn' },
    element('span', {}, 'Pod logs are not protected.'),
    element(
      'span',
      { className: 'more' },
      `${open.map(({ what, to, allows }) => `${what}: ${to} can ${allows}`).join('; ')}.`,
    ),
  );
}

/** @param {Warning} warning */
function noticeOf({ code, message, runbook }) {
  return element(
    'p',
    { className: `notice ${URGENT.includes(code) ? 'bad' : 'warn'}` },
    element('span', {}, `${message}.`),
    element('span', { className: 'more' }, `See ${runbook}.`),
  );
}
