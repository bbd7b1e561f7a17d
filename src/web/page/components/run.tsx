import { formatBytes } from '#core/text/format-bytes.ts';
import type { CaptureJson, NodeActivityJson, RunJson } from '#features/console/contract.ts';
import { formatDuration, formatNumber, formatPercent, formatPosition } from '../format.ts';
import { now } from '../store.ts';
import { Panel } from './layout.tsx';
import { Table } from './table.tsx';
import { Ago, Badge, BasisLabel, Note, Text } from './text.tsx';

export const Meter = ({ fraction, label, tone }: { fraction: number; label: string; tone?: string }) => (
  <div class={`meter ${tone ?? ''}`} role="img" aria-label={label}>
    <i style={{ width: formatPercent(fraction) }} />
  </div>
);

type RunState = 'running' | 'failed' | 'sealed';

function Unfinished({ state, hasStarted }: { state: RunState; hasStarted: boolean }) {
  if (state === 'sealed') return <Badge tone="fail">Its receipt cannot be read</Badge>;
  if (state === 'running') return <Note>Waiting</Note>;
  return hasStarted ? <Badge tone="fail">Started, but did not finish</Badge> : <Note>Not captured</Note>;
}

/** The captures of a run on one time axis, each with the position that it has read. */
export function CaptureTimeline({ captures, state }: { captures: readonly CaptureJson[]; state: RunState }) {
  const isLive = state === 'running';
  const spans = captures
    .map((capture) => {
      const start = capture.startedAt === null ? undefined : Date.parse(capture.startedAt);
      const open = isLive && start !== undefined ? Math.max(start, now.value) : start;
      return { capture, start, end: capture.endedAt === null ? open : Date.parse(capture.endedAt) };
    })
    .toSorted((a, b) => (a.start ?? Number.MAX_VALUE) - (b.start ?? Number.MAX_VALUE));
  const first = Math.min(...spans.flatMap(({ start }) => start ?? []));
  const length = Math.max(1, ...spans.map(({ end = first }) => end - first || 0));
  return (
    <Table
      rows={spans}
      getKey={({ capture }) => capture.component}
      columns={[
        {
          title: 'Component',
          kind: 'wide',
          cell: ({ capture }) => <strong>{capture.component}</strong>,
          note: ({ capture }) => <Text text={capture.source ?? ''} />,
        },
        {
          title: 'Timeline',
          kind: 'wide',
          cell: ({ capture, start, end = 0 }) => {
            if (start === undefined || (!isLive && capture.endedAt === null))
              return <Unfinished state={state} hasStarted={start !== undefined} />;
            const took = formatDuration((end - start) / 1000);
            const offset = `from +${formatDuration((start - first) / 1000)}`;
            return (
              <>
                <div class={capture.endedAt === null ? 'meter span live' : 'meter span'}>
                  <i
                    style={{
                      left: formatPercent((start - first) / length),
                      width: formatPercent((end - start) / length),
                    }}
                  />
                </div>
                <Note>{capture.endedAt === null ? `Backing up for ${took}, ${offset}` : `${took}, ${offset}`}</Note>
              </>
            );
          },
        },
        { title: 'Position', cell: ({ capture }) => <Position reading={capture.reading} /> },
        {
          title: 'Stored',
          kind: 'number',
          cell: ({ capture }) => (capture.bytes === null ? '–' : formatBytes(capture.bytes)),
          note: ({ capture }) => capture.encodings.join(', '),
        },
      ]}
    />
  );
}

function Position({ reading }: { reading: CaptureJson['reading'] }) {
  if (reading?.status === 'unknown') {
    return (
      <Badge tone="unknown">
        <Text text={reading.reason} />
      </Badge>
    );
  }
  if (reading === null || reading.counters.length === 0) return <>–</>;
  return (
    <>
      {reading.counters.map(({ name, scope, value, unit }) => (
        <div key={`${name} ${scope}`} title={scope}>
          <span class="muted">{name}</span> {formatPosition(value, unit)}
        </div>
      ))}
    </>
  );
}

function ChainProgress({ blocks, isLive }: { blocks: RunJson['blocks']; isLive: boolean }) {
  if (blocks === null)
    return (
      <p>
        {isLive
          ? 'The validators are being asked which block they agree on.'
          : 'It ended before the validators had agreed on a block.'}
      </p>
    );
  const total = Math.max(0, blocks.last - blocks.first + 1);
  const text = `${formatNumber(blocks.exported)} of ${formatNumber(total)} blocks exported, up to block ${formatNumber(blocks.last)}`;
  return (
    <>
      <p>{text}</p>
      <Meter fraction={total === 0 ? 1 : blocks.exported / total} label={text} tone={isLive ? 'live' : 'fail'} />
    </>
  );
}

export function RunSteps({ run, isChain, state }: { run: RunJson; isChain: boolean; state: RunState }) {
  if (!isChain) return run.captures.length === 0 ? null : <CaptureTimeline captures={run.captures} state={state} />;
  return (
    <div class="padded">
      <ChainProgress blocks={run.blocks} isLive={state === 'running'} />
    </div>
  );
}

export function RunPanel({ node: { run, isChain } }: { node: NodeActivityJson }) {
  if (run === null) return null;
  const started = (
    <Badge tone="active">
      Started <Ago at={run.since} />
    </Badge>
  );
  return (
    <Panel title="Backup in progress" basis={<BasisLabel kind="recorded" />} tools={started}>
      <RunSteps run={run} isChain={isChain} state="running" />
    </Panel>
  );
}
