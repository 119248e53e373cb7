// The button and the dialog that transfer leadership.
import { useSignal } from '@preact/signals';
import type { MemberStatus, Status } from '../../../common/contract/index.ts';
import { messageOf, Refused, transferTo } from '../api.ts';
import { Dialog } from '../parts/dialog.tsx';
import { cluster } from './state.ts';

/** Why this page cannot transfer leadership, or an empty text. Only the leader can hand over. */
export function transferHint({ role, leader, members }: Status): string {
  if (cluster.mayOperate.value === false) return 'To transfer leadership, you need the role operate.';
  if (role === 'leader') return members.length < 2 ? 'There is no other member.' : '';
  return leader === null ? 'There is no leader.' : `To transfer leadership, open the web UI of ${leader.id}.`;
}

export function TransferButton({ status }: { status: Status | null }) {
  const isOpen = useSignal(false);
  const isAllowed = cluster.mayOperate.value === true && cluster.failure.value === null;
  return (
    <>
      <button
        type="button"
        id="transfer-open"
        aria-describedby="transfer-hint"
        disabled={!isAllowed || status === null || transferHint(status) !== ''}
        onClick={() => {
          isOpen.value = true;
        }}
      >
        Transfer leadership…
      </button>
      {isOpen.value && (
        <TransferDialog
          members={status?.members ?? []}
          onClose={() => {
            isOpen.value = false;
          }}
        />
      )}
    </>
  );
}

const optionText = ({ id, connected, lag }: MemberStatus): string =>
  `${id}${connected ? (lag ? ` (${lag} behind)` : '') : ' (not connected)'}`;

function TransferDialog({ members, onClose }: { members: readonly MemberStatus[]; onClose: () => void }) {
  // The choices must not change under the user.
  const followers = useSignal(members.filter(({ role }) => role === 'follower'));
  const [target, problem, isSending] = [useSignal(''), useSignal(''), useSignal(false)];
  async function send(event: Event): Promise<void> {
    event.preventDefault();
    isSending.value = true;
    try {
      cluster.transfer.value = { ...(await transferTo(target.value || null)), atMs: Date.now() };
      onClose();
    } catch (error) {
      const isRefused = error instanceof Refused && error.code !== null && error.code !== 'outcome-unknown';
      const outcome = isRefused ? 'The transfer did not begin' : 'It is unknown whether the transfer began';
      problem.value = `${outcome}: ${messageOf(error)}`;
      isSending.value = false;
    }
  }
  return (
    <Dialog id="transfer" onClose={onClose}>
      <form onSubmit={send}>
        <h2 id="transfer-title">Transfer leadership</h2>
        <p>
          Appends pause briefly, until the target has all records and becomes the leader. No acknowledged
          record is lost.
        </p>
        <label>
          To{' '}
          <select
            id="transfer-to"
            value={target.value}
            onChange={({ currentTarget }) => {
              target.value = currentTarget.value;
            }}
          >
            <option value="">the most caught-up follower</option>
            {followers.value.map((one) => (
              <option key={one.uid} value={one.id} disabled={!one.connected}>
                {optionText(one)}
              </option>
            ))}
          </select>
        </label>
        <p id="transfer-error" class="error" role="alert">
          {problem.value}
        </p>
        <div class="actions">
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          <button type="submit" class="primary" disabled={isSending.value}>
            Transfer now
          </button>
        </div>
      </form>
    </Dialog>
  );
}
