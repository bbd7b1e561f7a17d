import { useState } from 'preact/hooks';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { NodeActivityJson, ViewData } from '#features/console/contract.ts';
import { Loaded, Panel } from '../components/layout.tsx';
import { type ChartLimit, type ChartPoint, LineChart } from '../components/line-chart.tsx';
import { Table } from '../components/table.tsx';
import { Badge, BasisLabel, Note, Text } from '../components/text.tsx';
import { formatDuration, formatNumber, formatTime } from '../format.ts';
import { useView } from '../store.ts';

type Trend = ViewData<'trend'>;

/** In backups. */
const PERIODS = [30, 300, 3000];
/** Below this share of the interval, drawing the interval would flatten the curve. */
const MIN_SHARE_FOR_LIMITS = 0.1;

/** How the size and duration of a node's backups grow. */
export function TrendPanel({ node: { name, newest } }: { node: NodeActivityJson }) {
  const [backups, setBackups] = useState<number | undefined>(undefined);
  const view = useView('trend', { node: name, backups });
  if (newest === 0) return null;

  const periods = PERIODS.filter((count) => count < newest);
  const tools = periods.length > 0 && (
    <select aria-label="Period" onChange={({ currentTarget }) => setBackups(periods[currentTarget.selectedIndex - 1])}>
      <option>All backups</option>
      {periods.map((count) => (
        <option key={count}>Last {formatNumber(count)}</option>
      ))}
    </select>
  );

  return (
    <Panel title="Trend" basis={<BasisLabel kind="recorded" />} tools={tools}>
      <div class="padded trend">
        <Loaded view={view}>
          {(trend) => (
            <>
              <Fit trend={trend} />
              {trend.points.length > 1 && <Charts node={name} trend={trend} />}
              <Values node={name} trend={trend} />
            </>
          )}
        </Loaded>
      </div>
    </Panel>
  );
}

const FIT_TONES = { fits: undefined, tight: 'warn', 'too-long': 'fail' } as const;

function Fit({ trend: { points, everySeconds } }: { trend: Trend }) {
  const { seq, fit, seconds = null } = points.at(-1) ?? {};
  if (seconds === null) return <Badge tone="unknown">The duration of the newest backup is not known.</Badge>;

  const took = `Backup ${seq} took ${formatDuration(seconds)}`;
  if (everySeconds === null) return <Badge tone="unknown">{took}. The interval is not known.</Badge>;

  const percent = (100 * seconds) / everySeconds;
  const share = `${percent < 1 ? 'less than 1' : Math.round(percent)} % of the interval of ${formatDuration(everySeconds)}`;
  const tone = FIT_TONES[fit ?? 'fits'];
  const advice = tone === undefined ? '' : ' Make backups faster, or take them less often.';
  return (
    <Badge tone={tone ?? 'good'}>
      <Text text={`${took}: ${share}.${advice}`} />
    </Badge>
  );
}

function listLimits(durations: readonly ChartPoint[], everySeconds: number | null): ChartLimit[] {
  if (everySeconds === null || durations.every(({ value }) => value < everySeconds * MIN_SHARE_FOR_LIMITS)) return [];

  const interval: ChartLimit = {
    label: `interval: ${formatDuration(everySeconds)}`,
    value: everySeconds,
    tone: 'fail',
  };
  const wouldLabelsOverlap = durations.some(({ value }) => value > 2 * everySeconds);
  return wouldLabelsOverlap ? [interval] : [interval, { label: 'half', value: everySeconds / 2, tone: 'warn' }];
}

interface TrendProps {
  node: string;
  trend: Trend;
}

function Charts({ node, trend }: TrendProps) {
  const sizes: ChartPoint[] = [];
  const durations: ChartPoint[] = [];
  for (const { seq, at, bytes, seconds, fit } of trend.points) {
    const name = `${node}/${seq}`;
    if (bytes !== null) sizes.push({ name, at, value: bytes });
    if (seconds !== null) durations.push({ name, at, value: seconds, tone: FIT_TONES[fit ?? 'fits'] });
  }

  return (
    <div class="columns">
      <LineChart
        title="Duration"
        points={durations}
        format={formatDuration}
        limits={listLimits(durations, trend.everySeconds)}
      />
      <LineChart title="Size" points={sizes} format={formatBytes} />
    </div>
  );
}

const formatIfKnown = (value: number | null, format: (value: number) => string): string =>
  value === null ? '–' : format(value);

function Values({ node, trend: { points, backups, unreadable } }: TrendProps) {
  const [isOpen, setOpen] = useState(false);
  const sample = points.length < backups ? `${points.length} of ` : '';

  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary class="muted">
        Values of {sample}
        {formatCount(backups, 'backup')}
        {unreadable > 0 && <Note>{formatCount(unreadable, 'backup')} could not be read</Note>}
      </summary>
      {isOpen && (
        <Table
          rows={points.toReversed()}
          getKey={({ seq }) => seq}
          columns={[
            { title: 'Backup', cell: ({ seq }) => `${node}/${seq}`, note: ({ at }) => formatTime(at) },
            { title: 'Size', kind: 'number', cell: ({ bytes }) => formatIfKnown(bytes, formatBytes) },
            { title: 'Duration', kind: 'number', cell: ({ seconds }) => formatIfKnown(seconds, formatDuration) },
            { title: 'Interval then', kind: 'number', cell: (row) => formatIfKnown(row.everySeconds, formatDuration) },
          ]}
        />
      )}
    </details>
  );
}
