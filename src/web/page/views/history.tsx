import { BOUNDARY_WORDS, describeHistoryStatus, formatRange } from '#core/history/describe.ts';
import type { ComponentHistory, StretchHistory } from '#core/history/json.ts';
import type { NodeActivityJson, ViewData } from '#features/console/contract.ts';
import { Loaded, Panel } from '../components/layout.tsx';
import { Badge, BasisLabel, capitalize, Note } from '../components/text.tsx';
import { formatPercent } from '../format.ts';
import { createHistoryAxis, type HistoryAxis } from '../history-axis.ts';
import { useView } from '../store.ts';

const STATUS_TONES = { connected: 'good', gaps: 'warn', unknown: 'unknown' } as const;

/** The ranges and gaps of a node that prunes its history. */
export const HistoryPanel = ({ node }: { node: NodeActivityJson }) => (
  <Loaded view={useView('ranges', { node: node.name })} isSecondary>
    {({ history, command }) => history && <Ranges history={history} command={command} />}
  </Loaded>
);

function Ranges({ history, command }: { history: NonNullable<ViewData<'ranges'>['history']>; command: string }) {
  const basis = <BasisLabel kind={history.isVerified ? 'verified' : 'recorded'} />;
  const createAxis = (unit: ComponentHistory['unit']): HistoryAxis =>
    createHistoryAxis(history.components.filter((each) => each.unit === unit).flatMap(({ stretches }) => stretches));
  const axes = { offset: createAxis('offset'), microseconds: createAxis('microseconds') };

  return (
    <Panel title="Ledger history" basis={basis} command={command}>
      <div class="padded ranges">
        <Badge tone={STATUS_TONES[history.status]}>{describeHistoryStatus(history)}</Badge>
        {history.components.flatMap((component) =>
          component.stretches.map((stretch) => (
            <Stretch
              key={`${component.component} ${stretch.backups[0]?.id}`}
              component={component}
              stretch={stretch}
              axis={axes[component.unit]}
            />
          )),
        )}
        {history.notChecked && <Note>Not checked: {history.notChecked.at(-1)}</Note>}
        {history.notAssessed.length > 0 && <Note>Not assessed: {history.notAssessed.join(', ')}</Note>}
      </div>
    </Panel>
  );
}

interface StretchProps {
  component: ComponentHistory;
  stretch: StretchHistory;
  axis: HistoryAxis;
}

function Stretch({ component, stretch, axis }: StretchProps) {
  const { boundary, ranges, gaps } = stretch;
  const segments = [
    ...ranges.map((range) => ({ ...range, kind: undefined, text: `${formatRange(range, component)} are kept` })),
    ...gaps.map((gap) => ({ ...gap, kind: gap.counts ? (gap.cause === 'unproven' ? 'missing' : 'lost') : 'earlier' })),
  ].sort((a, b) => Number(BigInt(a.after ?? 0) - BigInt(b.after ?? 0)));
  const whole = { after: ranges[0]?.after ?? null, to: ranges.at(-1)?.to ?? null };
  return (
    <div>
      <p>
        <strong>{component.component}</strong>
        {boundary !== null && `, after ${BOUNDARY_WORDS[boundary]}`}
        {ranges.length > 0 && `: ${formatRange(whole, component)}`}
      </p>
      <div class="coverage" role="img" aria-label={segments.map(({ text }) => text).join('; ') || 'no range'}>
        {segments.map((segment) => {
          const { left, width } = axis(segment);
          // A tiny range at the end must stay inside the bar.
          const style = { left: `min(${formatPercent(left)}, 100% - 6px)`, width: formatPercent(width) };
          return <i key={segment.text} class={segment.kind} title={segment.text} style={style} />;
        })}
      </div>
      {gaps.map(({ text }) => (
        <Note key={text}>{capitalize(text)}</Note>
      ))}
    </div>
  );
}
