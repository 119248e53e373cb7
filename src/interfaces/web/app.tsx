// The whole page: the header, the view that the address names, and the dialogs.
import { computed, useSignal } from '@preact/signals';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { hash, screen } from './address.ts';
import { tokenDemand } from './api.ts';
import { ClusterView } from './cluster/cluster-view.tsx';
import { Header, Notices } from './cluster/header.tsx';
import { cluster } from './cluster/state.ts';
import { TopicsView } from './cluster/topics-view.tsx';
import { ContextDialog } from './logs/context.tsx';
import { SearchViews } from './logs/logs-view.tsx';
import { RecordDialog } from './logs/record.tsx';
import { TokenDialog } from './token-dialog.tsx';
import { placeIn } from './view.ts';

/** The values shown are then old, so none of them may look healthy. */
const isOld = computed(() => cluster.failure.value !== null);

export function App({ signOutNotice }: { signOutNotice: string }) {
  const main = useRef<HTMLElement>(null);
  /** The dialog for a token opens by itself only until the user has closed it once. */
  const asking = useSignal<'by-itself' | 'open' | 'closed'>('by-itself');
  useLayoutEffect(() => main.current?.scrollTo(0, 0), [screen.value]);
  const demand = asking.value === 'by-itself' && tokenDemand.value && (signOutNotice || tokenDemand.value);
  return (
    <div id="app" class={isOld.value ? 'old' : ''} data-view={screen.value}>
      {/* A link would change the address, and with it the view. */}
      <button type="button" class="skip" onClick={() => main.current?.focus()}>
        Skip to the content
      </button>
      <Header
        onToken={() => {
          asking.value = 'open';
        }}
      />
      <Notices />
      <main id="main" ref={main} tabIndex={-1}>
        <SearchViews />
        <ClusterView />
        {screen.value === 'topics' && <TopicsView />}
      </main>
      <RecordDialogs />
      {(demand || asking.value === 'open') && (
        <TokenDialog
          reason={demand || ''}
          onClose={() => {
            asking.value = 'closed';
          }}
        />
      )}
    </div>
  );
}

function RecordDialogs() {
  const place = placeIn(hash.value);
  if (place === null) return null;
  // The dialog begins again if the user may have lost access to its record.
  const lost = cluster.lost.value;
  const access = place.topic === null ? lost.size : lost.has(place.topic);
  return hash.value.endsWith('&context') ? (
    <ContextDialog key={`${hash.value} ${access}`} place={place} />
  ) : (
    <RecordDialog key={String(access)} place={place} />
  );
}
