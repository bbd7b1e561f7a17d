import { ALARMS, getRunbookPath, isServeAlarm } from '#core/alarms/alarms.ts';
import { type MetricName, toFullMetricName } from '#features/serve/metrics/names.ts';

const DATASOURCE = { type: 'prometheus', uid: '${datasource}' };
const GRID_COLUMNS = 24;
const PANEL_HEIGHT = 6;

interface Panel {
  readonly title: string;
  readonly type: 'stat' | 'table' | 'timeseries';
  /** Each query by its legend. */
  readonly queries: Readonly<Record<string, string>>;
  readonly defaults?: object;
  readonly overrides?: readonly object[];
}

const select = (name: MetricName, ...matchers: string[]): string =>
  `${toFullMetricName(name)}{${['network="$network"', ...matchers].join(', ')}}`;

const byNode = (name: MetricName, ...matchers: string[]): string => `max by (node) (${select(name, ...matchers)})`;

const mapValues = (options: Record<string, { text: string; color?: string }>) => [{ type: 'value', options }];

/** Grafana's default color is green, also for a panel without data. */
const NEUTRAL = { thresholds: { mode: 'absolute', steps: [{ color: 'text', value: null }] }, noValue: 'unknown' };

const ALARM_TEXTS = Object.fromEntries(
  Object.keys(ALARMS)
    .filter(isServeAlarm)
    .map((alarm) => [alarm, { text: `${alarm}: ${ALARMS[alarm].means} (${getRunbookPath(alarm)})` }]),
);

const ROWS: readonly (readonly Panel[])[] = [
  [
    {
      title: 'Must a person act?',
      type: 'stat',
      queries: { '': `max(${select('needs_attention')})` },
      defaults: {
        ...NEUTRAL,
        mappings: mapValues({ 0: { text: 'no', color: 'green' }, 1: { text: 'yes', color: 'red' } }),
      },
    },
    {
      title: 'Can the node be restored?',
      type: 'stat',
      queries: {
        '{{node}}': `${byNode('restorable', 'state="yes"')} - ${byNode('restorable', 'state="no"')}`,
      },
      defaults: {
        ...NEUTRAL,
        mappings: mapValues({
          1: { text: 'yes', color: 'green' },
          0: { text: 'unknown', color: 'orange' },
          '-1': { text: 'no', color: 'red' },
        }),
      },
    },
    {
      title: 'Since the last checks',
      type: 'stat',
      queries: { '': `time() - max(${select('assessment_timestamp_seconds')})` },
      defaults: { ...NEUTRAL, unit: 's' },
    },
    {
      title: 'Until the next backup',
      type: 'stat',
      queries: { '{{node}}': `${byNode('next_run_timestamp_seconds')} - time()` },
      defaults: { ...NEUTRAL, unit: 's' },
    },
  ],
  [
    {
      title: 'Raised alarms',
      type: 'table',
      queries: { '': `max by (subject, alarm) (${select('alarm_raised')})` },
      overrides: [
        {
          matcher: { id: 'byName', options: 'alarm' },
          properties: [{ id: 'mappings', value: mapValues(ALARM_TEXTS) }],
        },
      ],
    },
  ],
  [
    {
      title: 'What a restore would lose',
      type: 'timeseries',
      queries: {
        '{{node}}': `time() - ${byNode('recovery_point_timestamp_seconds')}`,
        '{{node}}: limit': byNode('max_loss_seconds'),
      },
      defaults: { unit: 's', min: 0 },
    },
    {
      title: 'Runs in the last hour',
      type: 'timeseries',
      queries: { '{{node}}: {{result}}': `round(sum by (node, result) (increase(${select('runs_total')}[1h])))` },
      defaults: { min: 0, decimals: 0 },
    },
    {
      title: 'Duration of a backup',
      type: 'timeseries',
      queries: { '{{node}}': byNode('last_run_duration_seconds') },
      defaults: { unit: 's', min: 0 },
    },
  ],
  [
    {
      title: 'Findings (details: ledgerhold status)',
      type: 'table',
      queries: { '': `max by (subject, check, severity) (${select('findings')})` },
    },
    {
      title: 'Checks that could not run',
      type: 'table',
      queries: { '': `max by (subject, check) (${select('checks_skipped', 'subject!=""')})` },
    },
    {
      title: 'Unsent notifications',
      type: 'timeseries',
      queries: { '{{receiver}}': `max by (receiver) (${select('notifications_unsent')})` },
      defaults: { min: 0, decimals: 0 },
    },
  ],
];

function toGrafanaPanel({ title, type, queries, defaults = {}, overrides = [] }: Panel) {
  // A stat over a range would keep showing the last value of a `serve` that has stopped.
  const instant = type !== 'timeseries';
  const targets = Object.entries(queries).map(([legendFormat, expr], index) => ({
    refId: String.fromCharCode(65 + index),
    datasource: DATASOURCE,
    expr,
    legendFormat,
    instant,
    range: !instant,
    format: type === 'table' ? 'table' : 'time_series',
  }));
  return {
    title,
    type,
    datasource: DATASOURCE,
    targets,
    fieldConfig: { defaults, overrides },
    ...(type === 'stat' && { options: { graphMode: 'none', textMode: '' in queries ? 'value' : 'value_and_name' } }),
    ...(type === 'table' && {
      transformations: [{ id: 'organize', options: { excludeByName: { Time: true, Value: true } } }],
    }),
  };
}

export function createDashboard() {
  const panels = ROWS.flatMap((row, y) =>
    row.map((panel, x) => {
      const w = GRID_COLUMNS / row.length;
      return { ...toGrafanaPanel(panel), gridPos: { x: x * w, y: y * PANEL_HEIGHT, w, h: PANEL_HEIGHT } };
    }),
  );
  return {
    uid: 'ledgerhold',
    title: 'Ledgerhold',
    description: 'Generated by `npm run generate`.',
    schemaVersion: 39,
    refresh: '1m',
    time: { from: 'now-2d', to: 'now' },
    templating: {
      list: [
        { name: 'datasource', type: 'datasource', query: 'prometheus' },
        {
          name: 'network',
          type: 'query',
          datasource: DATASOURCE,
          query: `label_values(${toFullMetricName('start_time_seconds')}, network)`,
          refresh: 2,
        },
      ],
    },
    panels: panels.map((panel, index) => ({ id: index + 1, ...panel })),
  };
}

export const renderDashboard = (): string => `${JSON.stringify(createDashboard(), undefined, 2)}\n`;
