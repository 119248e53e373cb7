// Shows panels of a Grafana dashboard with Perses' components. Queries, layout, units and colours come from the dashboard's JSON.
// Perses has neither annotations nor Grafana's panel for logs.
import { CssBaseline, ThemeProvider } from '@mui/material';
import { ChartsProvider, generateChartsTheme, getTheme, SnackbarProvider } from '@perses-dev/components';
import { DatasourceStoreProvider, Panel, VariableProvider } from '@perses-dev/dashboards';
import {
  DataQueriesProvider,
  dynamicImportPluginLoader,
  PluginRegistry,
  TimeRangeProvider,
} from '@perses-dev/plugin-system';
import * as prometheus from '@perses-dev/prometheus-plugin';
import * as statChart from '@perses-dev/stat-chart-plugin';
import * as statusHistory from '@perses-dev/status-history-chart-plugin';
import * as timeSeries from '@perses-dev/timeseries-chart-plugin';
import { QueryClient, QueryClientProvider } from '@tanstack/react-query';
import { createRoot } from 'react-dom/client';
import { MemoryRouter } from 'react-router-dom';

const POINTS_MAX = 150;
/** Grafana's grid. */
const GRID = {
  display: 'grid',
  gridTemplateColumns: 'repeat(24, minmax(0, 1fr))',
  gridAutoRows: 30,
  gap: 8,
  padding: 8,
};
/** By Grafana's names. */
const UNITS = {
  short: 'decimal',
  s: 'seconds',
  bytes: 'bytes',
  Bps: 'bytes/sec',
  percentunit: 'percent-decimal',
  reqps: 'requests/sec',
};
const COLORS = {
  text: '#24292e',
  gray: '#808080',
  red: '#e02f44',
  orange: '#ff780a',
  green: '#37872d',
  'dark-blue': '#1250b0',
  'super-light-blue': '#c0d8ff',
};

/** For each type of Grafana's panels, the plugin of Perses. */
const CHARTS = {
  stat({ unit, thresholds }, { options, targets }) {
    const [base, ...steps] = thresholds.steps.map(({ value, color }) => ({ value, color: COLORS[color] }));
    const spec = {
      calculation: 'last-number',
      format: { unit: UNITS[unit] },
      thresholds: { defaultColor: base.color, steps },
      metricLabel: options.textMode === 'name' ? targets[0].legendFormat.replaceAll(/[{}]/g, '') : undefined,
      valueFontSize: 20,
    };
    return { kind: 'StatChart', spec };
  },
  'state-timeline'({ mappings: [{ options }] }) {
    const mappings = Object.entries(options).map(([value, { text, color }]) => ({
      kind: 'Value',
      spec: { value, result: { value: text, color: COLORS[color] } },
    }));
    return { kind: 'StatusHistoryChart', spec: { mappings, legend: { position: 'bottom' } } };
  },
  timeseries({ unit, min, decimals, custom }) {
    const style =
      custom.drawStyle === 'bars'
        ? { display: 'bar', stack: 'all' }
        : { areaOpacity: custom.fillOpacity / 100 };
    const spec = {
      legend: { position: 'bottom' },
      yAxis: { format: { unit: UNITS[unit], decimalPlaces: decimals }, min, max: custom.axisSoftMax },
      visual: { ...style, pointRadius: 0, palette: { mode: 'categorical' } },
    };
    return { kind: 'TimeSeriesChart', spec };
  },
};

function Cell({ panel, top, rangeMs }) {
  const { type, title, gridPos, targets, fieldConfig, maxDataPoints = POINTS_MAX } = panel;
  const queries = targets.map(({ expr, legendFormat }) => ({
    kind: 'PrometheusTimeSeriesQuery',
    spec: { query: expr, seriesNameFormat: legendFormat },
  }));
  const options = {
    suggestedStepMs: rangeMs / maxDataPoints,
    mode: targets[0].instant ? 'instant' : 'range',
  };
  const plugin = CHARTS[type](fieldConfig.defaults, panel);
  return (
    <div
      style={{
        gridArea: `${gridPos.y - top + 1} / ${gridPos.x + 1} / span ${gridPos.h} / span ${gridPos.w}`,
      }}
    >
      <DataQueriesProvider definitions={queries} options={options}>
        <Panel definition={{ kind: 'Panel', spec: { display: { name: title }, plugin } }} />
      </DataQueriesProvider>
    </div>
  );
}

function datasourceApiOf(directUrl, scrapeInterval) {
  const plugin = { kind: 'PrometheusDatasource', spec: { directUrl, scrapeInterval } };
  const datasource = {
    kind: 'GlobalDatasource',
    metadata: { name: 'prometheus' },
    spec: { default: true, plugin },
  };
  return {
    getDatasource: async () => undefined,
    getGlobalDatasource: async () => datasource,
    listDatasources: async () => [],
    listGlobalDatasources: async () => [datasource],
  };
}

const theme = getTheme('light');
const client = new QueryClient({ defaultOptions: { queries: { retry: false } } });
const pluginLoader = dynamicImportPluginLoader(
  [prometheus, statChart, statusHistory, timeSeries].map((plugin) => ({
    resource: plugin.getPluginModule(),
    importPlugin: async () => plugin,
  })),
);
const root = createRoot(document.querySelector('main'));

window.isLoading = () => client.isFetching() > 0 || document.querySelector('.MuiSkeleton-root') !== null;

window.draw = ({ panels, url, scrapeInterval, startMs, endMs }) => {
  const providers = [
    [MemoryRouter],
    [ThemeProvider, { theme }],
    [ChartsProvider, { chartsTheme: generateChartsTheme(theme, {}) }],
    [SnackbarProvider],
    [QueryClientProvider, { client }],
    [PluginRegistry, { pluginLoader }],
    [
      TimeRangeProvider,
      { timeRange: { start: new Date(startMs), end: new Date(endMs) }, refreshInterval: '0s' },
    ],
    [VariableProvider],
    [DatasourceStoreProvider, { datasourceApi: datasourceApiOf(url, scrapeInterval) }],
  ];
  let page = (
    <div style={GRID}>
      <CssBaseline />
      {panels.map((panel) => (
        <Cell key={panel.id} panel={panel} top={panels[0].gridPos.y} rangeMs={endMs - startMs} />
      ))}
    </div>
  );
  for (const [Provider, props] of providers.toReversed()) page = <Provider {...props}>{page}</Provider>;
  root.render(page);
};
