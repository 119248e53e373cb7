import { useSignal } from '@preact/signals';
import { signIn, signOut } from './address.ts';
import { token } from './api.ts';
import { Dialog } from './parts/dialog.tsx';

/** As in common/security/tokens.ts. A browser cannot even send most other characters. */
const NOT_IN_TOKEN = /[^\x21-\x7e]/u;

export function TokenDialog({ reason, onClose }: { reason: string; onClose: () => void }) {
  const [typed, mistake] = [useSignal(token() ?? ''), useSignal('')];
  function onSubmit(event: Event): void {
    event.preventDefault();
    const text = typed.value.trim();
    const wrong = NOT_IN_TOKEN.exec(text);
    if (wrong === null) signIn(text);
    else
      mistake.value = `Character ${wrong.index + 1} (${wrong[0]}) cannot be part of a token. Paste the token without quotes or spaces.`;
  }
  return (
    <Dialog id="token" onClose={onClose}>
      <form onSubmit={onSubmit}>
        <h2 id="token-title">API token</h2>
        <p>
          The web UI sends this bearer token with every request, and keeps it only until you close this tab.
          On Kubernetes, <code>dlog page --kube</code> opens the web UI with your own permissions.
        </p>
        <p id="token-reason" class="error" role="alert">
          {mistake.value || reason}
        </p>
        <label>
          Token{' '}
          <input
            id="token-value"
            type="password"
            autocomplete="off"
            spellcheck={false}
            value={typed.value}
            onInput={({ currentTarget }) => {
              typed.value = currentTarget.value;
            }}
          />
        </label>
        <div class="actions">
          {token() !== null && (
            <button type="button" onClick={() => signOut()}>
              Forget token
            </button>
          )}
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          <button type="submit" class="primary">
            Use token
          </button>
        </div>
      </form>
    </Dialog>
  );
}
