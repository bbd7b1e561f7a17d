import { useState } from 'preact/hooks';
import { ORDER_WORDS } from '#core/sets/order-words.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { NodeActivityJson, ViewData } from '#features/console/contract.ts';
import { ActionButton } from '../components/buttons.tsx';
import { FailedRuns } from '../components/failures.tsx';
import { Empty, Loaded, NodePage, Panel } from '../components/layout.tsx';
import { SubjectProblems } from '../components/problems.tsx';
import { RunPanel } from '../components/run.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Ago, Badge, Confirmed, capitalize, Note, Signed, Text, TextNote, When } from '../components/text.tsx';
import { formatNumberRange } from '../format.ts';
import { linkTo } from '../route.ts';
import { useView } from '../store.ts';
import { HistoryPanel } from './history.tsx';
import { TrendPanel } from './trend.tsx';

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
        <TrendPanel key={`trend ${node.name}`} node={node} />
        <HistoryPanel node={node} />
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
  const view = useView('backups', { node: node.name, from });
  const retention = useView('retention', { node: node.name });
  const { decisions = {}, refused = null } = (retention.isStale ? undefined : retention.value?.data) ?? {};
  const unexplained = refused ?? retention.problem?.message;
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
          <Panel
            title={`Backups of ${node.name}`}
            command={command}
            tools={
              (newer ?? older) !== null && (
                <>
                  <Note>{formatNumberRange(backups[0]?.seq ?? 0, backups.at(-1)?.seq ?? 0)}</Note>
                  {pageButton('Newer', newer)}
                  {pageButton('Older', older)}
                </>
              )
            }
          >
            {backups.length === 0 ? (
              <Empty title="No backups yet">
                <Text text={`Take the first with \`ledgerhold backup --node ${node.name}\`.`} />
              </Empty>
            ) : (
              <Table
                layout="backups"
                rows={backups}
                getKey={({ id }) => id}
                columns={listColumns(node.name, decisions)}
              />
            )}
            {unexplained !== undefined && (
              <p class="padded muted">
                <Text text={`It is not known why each backup is kept: ${unexplained}`} />
              </p>
            )}
          </Panel>
          <OlderKept node={node.name} decisions={decisions} below={backups.at(-1)?.seq ?? 0} />
        </>
      )}
    </Loaded>
  );
}

/** Years of expired backups may lie between two kept ones, so paging does not find them. */
function OlderKept({ node, decisions, below }: { node: string; decisions: Decisions; below: number }) {
  const rows = Object.values(decisions).filter(({ seq, keep }) => keep && seq < below);
  if (rows.length === 0) return null;
  return (
    <details class="panel">
      <summary>{formatCount(rows.length, 'older backup is', 'older backups are')} kept</summary>
      <Table
        rows={rows.toSorted((a, b) => b.seq - a.seq)}
        getKey={({ seq }) => seq}
        columns={[
          { title: 'Backup', cell: ({ seq }) => <a href={linkTo('backups', node, seq)}>{`${node}/${seq}`}</a> },
          {
            title: 'Kept because',
            kind: 'wide',
            cell: (decision) => <Reasons {...decision} />,
          },
        ]}
      />
    </details>
  );
}

const ifReadable =
  (cell: Column<BackupSummary>['cell']): Column<Row>['cell'] =>
  (row) =>
    'problem' in row ? '–' : cell(row);

const listColumns = (node: string, decisions: Decisions): Column<Row>[] => [
  {
    title: 'Backup',
    cell: (row) => (
      <a href={linkTo('backups', node, row.seq)}>
        <strong>{row.id}</strong>
      </a>
    ),
    note: (row) => ('problem' in row ? '' : row.reason),
  },
  { title: 'Finished', cell: ifReadable(({ sealedAt }) => <When at={sealedAt} />) },
  {
    title: 'Consistency',
    cell: (row) =>
      'problem' in row ? (
        <>
          <Badge tone="fail">Unreadable</Badge>
          <TextNote text={`${row.problem.message}. ${row.problem.remedy}`} />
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
    cell: ifReadable((backup) => <RetentionCell backup={backup} decisions={decisions} />),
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

export const CheckCell = ({ backup: { signature, read } }: { backup: BackupSummary }) => (
  <Signed signature={signature}>
    <Confirmed value={read} />
  </Signed>
);

export function RetentionCell({ backup, decisions }: { backup: BackupSummary; decisions: Decisions }) {
  const { expiredBecause, expiredAt } = backup;
  const { keep = true, reasons = [], codes = [] } = decisions[backup.id] ?? {};
  const kept = codes.includes('on-hold') ? 'On hold' : codes.includes('pinned') ? 'Pinned' : 'Kept';
  return (
    <>
      {expiredAt === null ? (
        <span>{keep ? kept : 'Expires at the next retention'}</span>
      ) : (
        <span class="muted">
          Expired <Ago at={expiredAt} />
        </span>
      )}
      <Reasons reasons={expiredBecause ?? reasons} codes={expiredBecause === null ? codes : []} />
    </>
  );
}

/** A hold's reason is a user's text, in which nothing is a command. */
const Reasons = ({ reasons, codes }: Record<'reasons' | 'codes', readonly string[]>) => (
  <>
    {reasons.map((reason, index) => (
      <Note key={reason}>{codes[index] === 'on-hold' ? reason : <Text text={reason} />}</Note>
    ))}
  </>
);
