// The views Logs and Trouble, which show the same search.
import { screen, view } from '../address.ts';
import { Chart } from './chart.tsx';
import { layoutClasses } from './layout.ts';
import { Lines } from './lines.tsx';
import { Patterns } from './patterns.tsx';
import { ResultsBar } from './results-bar.tsx';
import { SearchBar } from './search-bar.tsx';
import { Sidebar } from './sidebar.tsx';
import { Statistics } from './statistics.tsx';
import { TroubleLine, TroubleView } from './trouble.tsx';

export function SearchViews() {
  const { show } = view.value;
  return (
    <div id="search" hidden={screen.value !== 'logs' && screen.value !== 'trouble'}>
      <SearchBar />
      <div id="logs" class={layoutClasses()} hidden={screen.value !== 'logs'}>
        <h2 class="visually-hidden">Logs</h2>
        <TroubleLine />
        <Chart />
        <ResultsBar />
        <div id="results">
          <Lines />
          {show === 'patterns' && <Patterns />}
          {show === 'statistics' && <Statistics />}
        </div>
        <Sidebar />
      </div>
      {screen.value === 'trouble' && <TroubleView />}
    </div>
  );
}
