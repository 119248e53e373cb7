// Generates Grafana's JSON of a dashboard from a short description of its rows. Sizes, colours and options are the same everywhere, so
// a panel needs only a title, a unit and its queries. `npm run check` compares names and values with the types of Grafana's own schema.
import type * as Grafana from '@grafana/schema';
import type * as Logs from '@grafana/schema/dist/esm/raw/composable/logs/panelcfg/x/LogsPanelCfg_types.gen';
import type * as Stat from '@grafana/schema/dist/esm/raw/composable/stat/panelcfg/x/StatPanelCfg_types.gen';
import type * as Timeline from '@grafana/schema/dist/esm/raw/composable/statetimeline/panelcfg/x/StateTimelinePanelCfg_types.gen';
import type * as TimeSeries from '@grafana/schema/dist/esm/raw/composable/timeseries/panelcfg/x/TimeSeriesPanelCfg_types.gen';

/** A type of that schema as JSON: enums are their values, and Grafana fills in the fields that are left out. */
type Json<T> = T extends string ? `${T}` : T extends object ? { [Key in keyof T]?: Json<T[Key]> } : T;
type Placed = Json<Grafana.Panel | Grafana.RowPanel>;
/** The fields that the data source for Prometheus adds to an annotation. */
type PrometheusAnnotation = Record<'expr' | 'step' | 'titleFormat' | 'textFormat', string> & {
  useValueForTime: boolean;
};

export interface Query {
  /** PromQL; `<loggers>`, `<producers>`, `<collectors>` and `<consul>` stand for the selectors of this dashboard's cluster. */
  readonly expr: string;
  /** In Grafana's syntax, such as `{{pod}}`. A stat with a legend shows that instead of its value. */
  readonly legend: string;
}

export interface Panel {
  readonly kind: 'stat' | 'timeline' | 'graph' | 'bars';
  readonly title: string;
  /** What it shows, and what to look for. */
  readonly about: string;
  /** One of Grafana's units; none for plain numbers. */
  readonly unit?: string;
  /** 0 gives a count whole numbers on its axis. */
  readonly decimals?: number;
  /** The colours of a stat, each from this value on. Without them it is neutral, so green always means that something was checked. */
  readonly colors?: readonly (readonly [from: number, color: string])[];
  /** The states of a timeline. */
  readonly values?: readonly (readonly [value: number, text: string, color: string])[];
  readonly queries: readonly Query[];
}

export interface Row {
  readonly title: string;
  readonly panels: readonly Panel[];
}

/** A row with one panel of log lines. It starts closed, since it shows an error where there is no data source for logs. */
export interface LogsRow {
  readonly title: string;
  readonly about: string;
  readonly logql: readonly string[];
}

const COLUMNS = 24;
const LOGS_HEIGHT = 12;
const SIZES = {
  stat: { perLine: 6, h: 3 },
  timeline: { perLine: 1, h: 7 },
  graph: { perLine: 3, h: 8 },
  bars: { perLine: 3, h: 8 },
} as const satisfies Record<Panel['kind'], { perLine: number; h: number }>;
/** Few enough that a single bar is wide enough to see. */
const BARS_MAX = 60;
/** A shorter axis of a count would get ticks between the whole numbers. */
const COUNT_AXIS_MIN = 5;

const DATASOURCE = { type: 'prometheus', uid: '$datasource' };
const LOGS_DATASOURCE = { type: 'loki', uid: '$logs' };
const selector = (job: string): string => `job="${job}",namespace="$namespace",logger_cluster="$cluster"`;
const SELECTORS = {
  '<loggers>': selector('distributed-logger'),
  '<producers>': selector('distributed-logger-producer'),
  // They may be in another namespace.
  '<collectors>': 'job="distributed-logger-collector",logger_cluster="$cluster"',
  '<consul>': selector('distributed-logger-consul'),
};

/** Marks in all graphs the times that a query returns, in milliseconds since 1970. */
export interface Mark {
  readonly title: string;
  readonly query: Query;
}

export function dashboardOf(
  rows: readonly (Row | LogsRow)[],
  marks: readonly Mark[],
): Json<Grafana.Dashboard> {
  return {
    title: 'distributed-logger',
    uid: 'distributed-logger',
    description:
      'Leadership, collectors, search, log, API, producer, Consul and processes of one cluster of loggers.',
    tags: ['distributed-logger'],
    editable: true,
    graphTooltip: 1,
    refresh: '10s',
    schemaVersion: 39,
    time: { from: 'now-30m', to: 'now' },
    timezone: 'browser',
    templating: { list: VARIABLES },
    annotations: { list: marks.map(annotationOf) },
    panels: laidOut(rows),
  };
}

const choice = (name: string, label: string, query: string): Json<Grafana.VariableModel> => ({
  name,
  label,
  type: 'query',
  datasource: DATASOURCE,
  query: { query, refId: name },
  refresh: 2,
  sort: 1,
});

const VARIABLES: Json<Grafana.VariableModel>[] = [
  { name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus' },
  choice('namespace', 'Namespace', 'label_values(distributed_logger_is_leader, namespace)'),
  choice(
    'cluster',
    'Cluster',
    'label_values(distributed_logger_is_leader{namespace="$namespace"}, logger_cluster)',
  ),
  { name: 'logs', label: 'Logs', type: 'datasource', query: 'loki' },
];

/** From left to right and top to bottom, each row under a heading. */
function laidOut(rows: readonly (Row | LogsRow)[]): Placed[] {
  const placed: Placed[] = [];
  let top = 0;
  let id = 0;
  for (const row of rows) {
    const gridPos = { x: 0, y: top, w: COLUMNS, h: 1 };
    const heading = { type: 'row', title: row.title, id: ++id, collapsed: 'logql' in row, gridPos } as const;
    top += 1;
    if ('logql' in row) {
      const panel = { ...logsPanelOf(row), id: ++id, gridPos: { ...gridPos, y: top, h: LOGS_HEIGHT } };
      placed.push({ ...heading, panels: [panel] });
      continue;
    }
    placed.push(heading);
    for (const [h, panels] of Map.groupBy(row.panels, ({ kind }) => SIZES[kind].h))
      for (const line of linesOf(panels)) {
        const w = COLUMNS / line.length;
        for (const [at, panel] of line.entries())
          placed.push({ ...panelOf(panel), id: ++id, gridPos: { x: at * w, y: top, w, h } });
        top += h;
      }
  }
  return placed;
}

/** Divides panels of one size evenly among as few lines as possible. */
function linesOf(panels: readonly Panel[]): Panel[][] {
  const lines = Math.ceil(panels.length / SIZES[panels[0]!.kind].perLine);
  return [...Map.groupBy(panels, (_, at) => Math.floor((at * lines) / panels.length)).values()];
}

const selected = (expr: string): string =>
  Object.entries(SELECTORS).reduce((text, [from, to]) => text.replaceAll(from, to), expr);

const annotationOf = ({
  title,
  query: { expr, legend },
}: Mark): Json<Grafana.AnnotationQuery> & PrometheusAnnotation => ({
  name: title,
  datasource: DATASOURCE,
  enable: true,
  iconColor: 'orange',
  expr: selected(expr),
  useValueForTime: true,
  step: '15s',
  titleFormat: title,
  textFormat: legend,
});

const refIdOf = (at: number): string => String.fromCharCode('A'.charCodeAt(0) + at);

const logsPanelOf = ({ title, about, logql }: LogsRow): Json<Grafana.Panel> => ({
  type: 'logs',
  title,
  description: about,
  datasource: LOGS_DATASOURCE,
  targets: logql.map((expr, at) => ({
    refId: refIdOf(at),
    datasource: LOGS_DATASOURCE,
    expr,
    queryType: 'range',
  })),
  options: {
    showTime: true,
    wrapLogMessage: true,
    enableLogDetails: true,
    sortOrder: 'Descending',
  } satisfies Json<Logs.Options>,
});

function panelOf(panel: Panel): Json<Grafana.Panel> {
  const { kind, title, about, unit = 'short', decimals } = panel;
  const { field, ...look } = LOOKS[kind](panel);
  return {
    title,
    description: about,
    datasource: DATASOURCE,
    targets: panel.queries.map(({ expr, legend }, at) => ({
      refId: refIdOf(at),
      datasource: DATASOURCE,
      expr: selected(expr),
      legendFormat: legend,
      range: kind !== 'stat',
      instant: kind === 'stat',
    })),
    fieldConfig: { defaults: { unit, ...(decimals !== undefined && { decimals }), ...field }, overrides: [] },
    ...look,
  };
}

type Look = Json<Grafana.Panel> & { readonly field: Json<Grafana.FieldConfig> };

const LOOKS: Record<Panel['kind'], (panel: Panel) => Look> = {
  stat: ({ queries, colors = [[0, 'text']] }) => ({
    type: 'stat',
    field: { color: { mode: 'thresholds' }, thresholds: thresholds(colors) },
    options: {
      colorMode: 'value',
      graphMode: 'none',
      textMode: queries[0]?.legend ? 'name' : 'value',
      reduceOptions: { calcs: ['lastNotNull'], values: false },
    } satisfies Json<Stat.Options>,
  }),
  timeline: ({ values = [] }) => ({
    type: 'state-timeline',
    field: {
      // With colours by thresholds, Grafana would name the states by their ranges instead of these texts.
      color: { mode: 'fixed', fixedColor: 'gray' },
      mappings: mappings(values),
      custom: { fillOpacity: 80, lineWidth: 0 },
    },
    options: {
      mergeValues: true,
      showValue: 'auto',
      rowHeight: 0.8,
      legend: LEGEND,
    } satisfies Json<Timeline.Options>,
  }),
  graph: ({ decimals }) =>
    timeSeries({
      drawStyle: 'line',
      fillOpacity: 8,
      lineWidth: 1,
      showPoints: 'never',
      spanNulls: false,
      ...(decimals === 0 && { axisSoftMax: COUNT_AXIS_MIN }),
    }),
  bars: () => ({
    ...timeSeries({ drawStyle: 'bars', fillOpacity: 70, lineWidth: 0, stacking: { mode: 'normal' } }),
    maxDataPoints: BARS_MAX,
  }),
};

const LEGEND = { displayMode: 'list', placement: 'bottom', showLegend: true } as const;

const timeSeries = (custom: Json<TimeSeries.FieldConfig>): Look => ({
  type: 'timeseries',
  field: { min: 0, color: { mode: 'palette-classic' }, custom },
  options: { legend: LEGEND, tooltip: { mode: 'multi', sort: 'desc' } } satisfies Json<TimeSeries.Options>,
});

const mappings = (values: NonNullable<Panel['values']>): Json<Grafana.ValueMap>[] => [
  {
    type: 'value',
    options: Object.fromEntries(values.map(([value, text, color], index) => [value, { text, color, index }])),
  },
];

const thresholds = (colors: NonNullable<Panel['colors']>): Json<Grafana.ThresholdsConfig> => ({
  mode: 'absolute',
  steps: colors.map(([from, color], at) => ({ color, value: at === 0 ? null : from })),
});
