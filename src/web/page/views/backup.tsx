import { formatBytes } from '#core/text/format-bytes.ts';
import type { ViewData } from '#features/console/contract.ts';
import { ActionButton } from '../components/buttons.tsx';
import { Empty, Fact, Facts, Loaded, Notice, Page, Panel } from '../components/layout.tsx';
import { CaptureTimeline } from '../components/run.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Badge, BasisLabel, Note, Sentence, Text, When } from '../components/text.tsx';
import { formatDuration, formatPosition, formatTime } from '../format.ts';
import { linkTo } from '../route.ts';
import { useView } from '../store.ts';
import { CheckCell, Consistency, RetentionCell } from './backups.tsx';

type Backup = ViewData<'backup'>;
type Comparison = Backup['positions']['comparisons'][number];

/** Such a failure may not be the backup's fault, so a recovery still uses it. */
const hasOnlyFailedTest = ({ read }: Backup): boolean => read.state === 'bad' && read.backup !== undefined;

function isUnusable(backup: Backup): boolean {
  const { read, signature, verdict } = backup;
  const hasFault = read.state === 'bad' && !hasOnlyFailedTest(backup);
  return hasFault || signature === 'wrong' || signature === 'missing' || verdict === 'violated';
}

export function BackupView({ node, seq }: { node: string; seq: string }) {
  const view = useView('backup', { node, seq });
  const retention = useView('retention', { node });
  const decisions = retention.isStale ? undefined : retention.value?.data.decisions;
  const id = `${node}/${seq}`;
  const isKept = view.value?.data.expiredBecause === null;
  return (
    <Page
      title={`Backup ${id}`}
      above={<a href={linkTo('backups', node)}>All backups of {node}</a>}
      tools={isKept && <ActionButton action={{ kind: 'verify', backup: id }} label="Verify" isPrimary />}
    >
      <Loaded view={view}>
        {(backup) => (
          <>
            {isKept && isUnusable(backup) && (
              <Notice tone="fail" title="This backup cannot be restored">
                <p>
                  The <a href={linkTo('recovery', node)}>Recovery view</a> shows which backup a recovery would use.
                </p>
              </Notice>
            )}
            {isKept && hasOnlyFailedTest(backup) && (
              <Notice tone="fail" title="This backup has failed its restore test">
                <p>
                  The <a href={linkTo('recovery', node)}>Recovery view</a> shows the test’s steps.
                </p>
              </Notice>
            )}
            <Panel title="Summary" basis={<CheckCell backup={backup} />} command={backup.commands.verify}>
              <Facts>
                <Fact label="Data as of">
                  <When at={backup.recoveryPoint} />
                </Fact>
                <Fact label="Finished">
                  <When at={backup.sealedAt} />
                </Fact>
                <Fact label="Consistency">
                  <Consistency backup={backup} />
                </Fact>
                <Fact label="Reason">
                  {backup.reason}
                  <Note>slot {backup.slot}</Note>
                </Fact>
                <Fact label="Size">{formatBytes(backup.bytes)}</Fact>
                <Fact label="Retention">
                  <RetentionCell backup={backup} decisions={decisions ?? {}} />
                </Fact>
                {backup.lock !== null && (
                  <Fact label="Locked until">
                    {formatTime(backup.lock.until)}
                    <Note>{backup.lock.mode} mode</Note>
                  </Fact>
                )}
              </Facts>
            </Panel>
            <Panel title="Captures" basis={<BasisLabel kind="recorded" />} command={backup.commands.show}>
              <CaptureTimeline captures={backup.captures} state="sealed" />
            </Panel>
            <Panel title="Positions" basis={<BasisLabel kind="recorded" />} command={backup.commands.show}>
              <Positions backup={backup} />
            </Panel>
            <details class="panel">
              <summary>Manifest</summary>
              <dl class="pairs">
                {[
                  ['SHA-256', backup.manifest],
                  ['signer', backup.signer],
                  ['ledger', backup.protocol],
                  ...Object.entries(backup.facts),
                ].map(([label = '', text = '']) => (
                  <Fact key={label} label={label}>
                    <Text text={text} />
                  </Fact>
                ))}
              </dl>
            </details>
            {isKept && !isUnusable(backup) && (
              <Panel title="To restore this backup" command={backup.commands.restore}>
                <p class="padded muted">This command writes the plan, and prints the next steps. It changes nothing.</p>
              </Panel>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Positions({ backup: { positions } }: { backup: Backup }) {
  const reasons =
    positions.status === 'unknown' ? positions.reasons : positions.status === 'violated' ? positions.violations : [];
  const side = (title: string, which: 'lower' | 'upper'): Column<Comparison> => ({
    title,
    cell: (row) => <strong>{formatPosition(row[which].value, row.unit)}</strong>,
    note: (row) => `${row[which].component}, ${row[which].counter}`,
  });
  const result = ({ difference, unit }: Comparison) => {
    const distance = difference.replace('-', '');
    const gap = unit === 'microseconds' ? formatDuration(Number(distance) / 1e6) : formatPosition(distance, unit);
    if (Number(difference) > 0) return <Badge tone="fail">The reader is {gap} ahead</Badge>;
    return <Badge tone="good">Fits: {distance === '0' ? 'equal' : `the reader is ${gap} behind`}</Badge>;
  };
  return (
    <>
      {reasons.length > 0 && (
        <div class="padded">
          <Notice tone={positions.status === 'violated' ? 'fail' : 'warn'} title="The databases may not fit together">
            {reasons.map((reason) => (
              <Sentence key={reason} text={reason} />
            ))}
          </Notice>
        </div>
      )}
      {positions.comparisons.length + reasons.length === 0 && (
        <Empty title="Nothing to compare">No part of this backup reads from another.</Empty>
      )}
      {positions.comparisons.length > 0 && (
        <>
          <p class="lead">A database that reads from another must not be ahead of it, or the restored node forks.</p>
          <Table
            rows={positions.comparisons}
            getKey={(each) => JSON.stringify(each)}
            columns={[
              {
                title: 'Rule',
                kind: 'wide',
                cell: ({ law }) => <Text text={law} />,
                note: ({ scope = '' }) => (
                  <span title={scope}>{scope.length > 40 ? `${scope.slice(0, 40)}…` : scope}</span>
                ),
              },
              side('Reader', 'lower'),
              side('Source', 'upper'),
              { title: 'Result', kind: 'wide', cell: result },
            ]}
          />
        </>
      )}
    </>
  );
}
