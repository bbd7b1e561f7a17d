import { useState } from 'preact/hooks';
import { formatBytes } from '../../../core/format-bytes.ts';
import { ORDER_WORDS } from '../../../core/sets/order-words.ts';
import type { NodeActivityJson, ProblemJson, ViewData } from '../../../features/console/contract.ts';
import { fetchView, toProblem } from '../api.ts';
import { ActionButton } from '../components/buttons.tsx';
import { FailedRuns } from '../components/failures.tsx';
import { Icon } from '../components/icon.tsx';
import { Empty, Loaded, NodePage, Panel, ProblemNotice } from '../components/layout.tsx';
import { SubjectProblems } from '../components/problems.tsx';
import { RunPanel } from '../components/run.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Badge, Confirmed, capitalize, Note, SIGNATURE_FAULTS, Text, When } from '../components/text.tsx';
import { formatNumber } from '../format.ts';
import { linkTo } from '../route.ts';
import { useView } from '../store.ts';

type Row = ViewData<'backups'>['backups'][number];
export type BackupSummary = Exclude<Row, { readonly problem: unknown }>;
type Decisions = ViewData<'retention'>['decisions'];

export const BackupsView = ({ nodes }: { nodes: readonly NodeActivityJson[] }) => (
  <NodePage
    title="Backups"
    nodes={nodes}
    empty={<Empty title="No backups of databases or keys">A chain’s blocks are under Chain.</Empty>}
    tools={(node) => <BackUpButton node={node} />}
  >
    {(node) => (
      <>
        <SubjectProblems subjects={[node.name]} />
        <RunPanel node={node} />
        <FailedRuns node={node} />
        <BackupList key={node.name} node={node} />
      </>
    )}
  </NodePage>
);

export const BackUpButton = ({ node }: { node: NodeActivityJson }) =>
  node.isConfigured ? (
    <ActionButton action={{ kind: 'backup', node: node.name }} label="Back up now" isPrimary />
  ) : null;

function BackupList({ node }: { node: NodeActivityJson }) {
  const [from, setFrom] = useState<number | undefined>(undefined);
  const [retention, setRetention] = useState<{ decisions?: Decisions; problem?: ProblemJson; isBusy?: true }>({});
  const view = useView('backups', { node: node.name, from });
  const explain = async () => {
    setRetention({ isBusy: true });
    setRetention(
      await fetchView('retention', { node: node.name }).then(
        ({ data }) => data,
        (error: unknown) => ({ problem: toProblem(error) }),
      ),
    );
  };
  const pageButton = (label: string, target: number | null) => (
    <button
      type="button"
      aria-disabled={target === null}
      onClick={() => target !== null && setFrom(target === node.newest ? undefined : target)}
    >
      {label}
    </button>
  );
  return (
    <Loaded view={view}>
      {({ backups, newer, older, command }) => (
        <>
          {retention.problem !== undefined && <ProblemNotice problem={retention.problem} />}
          <Panel
            title={`Backups of ${node.name}`}
            command={command}
            tools={
              <>
                {node.isConfigured && backups.length > 0 && (
                  <button type="button" onClick={() => void explain()}>
                    {retention.isBusy && <Icon name="active" />}
                    Why is each kept?
                  </button>
                )}
                {(newer ?? older) !== null && (
                  <>
                    <Note>
                      {formatNumber(backups[0]?.seq ?? 0)} to {formatNumber(backups.at(-1)?.seq ?? 0)}
                    </Note>
                    {pageButton('Newer', newer)}
                    {pageButton('Older', older)}
                  </>
                )}
              </>
            }
          >
            {backups.length === 0 ? (
              <Empty title="No backups yet">
                <Text text={`Take the first with \`ledgerhold backup --node ${node.name}\`.`} />
              </Empty>
            ) : (
              <Table rows={backups} getKey={({ id }) => id} columns={listColumns(node.name, retention.decisions)} />
            )}
          </Panel>
        </>
      )}
    </Loaded>
  );
}

const ifReadable =
  (cell: Column<BackupSummary>['cell']): Column<Row>['cell'] =>
  (row) =>
    'problem' in row ? '–' : cell(row);

const listColumns = (node: string, decisions: Decisions | undefined): Column<Row>[] => [
  {
    title: 'Backup',
    cell: (row) => (
      <>
        <a href={linkTo('backups', node, row.seq)}>
          <strong>{row.id}</strong>
        </a>
        <Note>{'problem' in row ? '' : row.reason}</Note>
      </>
    ),
  },
  { title: 'Finished', cell: ifReadable(({ sealedAt }) => <When at={sealedAt} />) },
  {
    title: 'Consistency',
    cell: (row) =>
      'problem' in row ? (
        <>
          <Badge tone="fail">Unreadable</Badge>
          <Note>
            <Text text={`${row.problem.message}. ${row.problem.remedy}`} />
          </Note>
        </>
      ) : (
        <Consistency backup={row} />
      ),
  },
  {
    title: 'Evidence',
    kind: 'wide',
    cell: ifReadable((backup) => (backup.expiredBecause === null ? <CheckCell backup={backup} /> : '–')),
  },
  {
    title: 'Retention',
    cell: ifReadable((backup) => <RetentionCell backup={backup} decision={decisions?.[backup.id]} />),
  },
  { title: 'Size', kind: 'number', cell: ifReadable(({ bytes }) => formatBytes(bytes)) },
];

const ORDER_TONES = { proven: 'good', unknown: 'warn', violated: 'fail' } as const;

export function Consistency({ backup: { verdict, lacksIdentities } }: { backup: BackupSummary }) {
  return (
    <>
      <Badge tone={ORDER_TONES[verdict]}>{capitalize(ORDER_WORDS[verdict])}</Badge>
      {lacksIdentities && (
        <Note>
          <Badge tone="warn">Without identities</Badge>
        </Note>
      )}
    </>
  );
}

export function CheckCell({ backup: { signature, read } }: { backup: BackupSummary }) {
  const fault = signature === null ? undefined : SIGNATURE_FAULTS[signature];
  if (fault !== undefined) return <Badge tone={fault[0]}>{fault[1]}</Badge>;
  return <Confirmed value={read} />;
}

export function RetentionCell({
  backup,
  decision,
}: {
  backup: BackupSummary;
  decision?: Decisions[string] | undefined;
}) {
  const { expiredBecause } = backup;
  const kept = decision?.keep === false ? 'expires next' : 'kept';
  return (
    <>
      <span class={expiredBecause === null ? undefined : 'muted'}>
        {capitalize(expiredBecause === null ? kept : 'expired')}
      </span>
      <Note>
        <Text text={(expiredBecause ?? decision?.reasons ?? []).join('; ')} />
      </Note>
    </>
  );
}
