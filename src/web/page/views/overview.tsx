import { useEffect, useState } from 'preact/hooks';
import { type NodeVerdict, type Recovery } from '#core/checks/findings.ts';
import { listProblems } from '#core/checks/problems.ts';
import { isUrgent, listNodesWithReason, listPausedNodes } from '#core/checks/verdict.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatAge } from '#core/time/format-seconds.ts';
import type { ConsoleStateJson, NodeActivityJson, ViewData } from '#features/console/contract.ts';
import { ActionButton } from '../components/buttons.tsx';
import { Icon } from '../components/icon.tsx';
import { Empty, Loaded, Page, Panel } from '../components/layout.tsx';
import { Problems } from '../components/problems.tsx';
import { Meter } from '../components/run.tsx';
import { Table } from '../components/table.tsx';
import {
  Ago,
  Badge,
  BasisLabel,
  Confirmed,
  capitalize,
  Note,
  Sentence,
  Text,
  TextNote,
  TimeNote,
} from '../components/text.tsx';
import { abbreviate, formatNumber } from '../format.ts';
import { linkToNode } from '../route.ts';
import { now, useView } from '../store.ts';
import {
  describeMissingScheduler,
  describeNodeState,
  describeVerdict,
  explainNodeState,
  STATE_LABELS,
} from '../verdict.ts';

type Overview = ViewData<'overview'>;

/** After this time without an answer, what the vault alone says is shown meanwhile. */
const PARTIAL_AFTER_MS = 600;

/** Below more nodes, the problems are out of sight. */
const NODES_PER_SCREEN = 4;

/** A node that does not answer delays the checks until their time limit, just when somebody needs this view. */
function useOverview({ nodes }: ConsoleStateJson) {
  const [isSlow, setSlow] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setSlow(true), PARTIAL_AFTER_MS);
    return () => clearTimeout(timer);
  }, []);
  const full = useView('overview');
  const isWaiting = isSlow && (full.value ?? full.problem) === undefined && nodes.some((node) => node.isConfigured);
  return useView('overview', isWaiting ? { partial: 'true' } : {});
}

export function OverviewView({ current }: { current: ConsoleStateJson }) {
  const view = useOverview(current);
  const hasBackups = current.nodes.some(({ newest }) => newest > 0);
  return (
    <Page
      title="Overview"
      tools={hasBackups && <ActionButton action={{ kind: 'verify' }} label="Verify newest backups" />}
    >
      <Loaded view={view}>
        {(overview) => (
          <>
            <Summary overview={overview} current={current} />
            <Panel title="Nodes" command={overview.command}>
              <Nodes overview={overview} nodes={current.nodes} />
            </Panel>
            <Problems problems={listProblems(overview.assessment)} command={overview.command} />
            {!overview.isPartial && (
              <SkippedChecks checks={overview.assessment.notChecked.filter(({ subject }) => subject === undefined)} />
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

const listConfirmations = ({ read, restoreTested, keyConfirmed }: Recovery) =>
  [read, restoreTested, keyConfirmed].filter((each) => each !== undefined);

function Summary({ overview, current }: { overview: Overview; current: ConsoleStateJson }) {
  const [tone, text] = describeVerdict(overview, current);
  const { recovery, findings, checkedAt } = overview.assessment;
  const restorable = recovery.filter((each) => each.restorable === 'yes').length;
  return (
    <div class={`summary ${tone}`} role="status">
      <Icon name={tone} />
      <div>
        <strong>{text}</strong>
        <p aria-live="off">
          {overview.isPartial && 'By the vault alone: '}
          {restorable} of {formatCount(recovery.length, 'node')} restorable · checked <Ago at={checkedAt} />
        </p>
      </div>
      {findings.length > 0 && current.nodes.length > NODES_PER_SCREEN && (
        <button type="button" onClick={() => document.querySelector('.problems')?.closest('section')?.scrollIntoView()}>
          Go to the problems
        </button>
      )}
    </div>
  );
}

function Nodes({ overview, nodes }: { overview: Overview; nodes: readonly NodeActivityJson[] }) {
  const { assessment } = overview;
  const { recovery, checkedAt, maintenance = [] } = assessment;
  const urgent = assessment.nodes.filter(({ state }) => isUrgent(state)).map(({ node }) => node);
  const ranking = [...urgent, ...maintenance.map(({ node }) => node), ...nodes.map(({ name }) => name)];
  const rows = nodes
    .toSorted((a, b) => ranking.indexOf(a.name) - ranking.indexOf(b.name))
    .map((node) => ({
      everySeconds: Object.hasOwn(overview.schedules, node.name) ? overview.schedules[node.name] : undefined,
      activity: node,
      verdict: assessment.nodes.find((each) => each.node === node.name),
      isUnscheduled: listNodesWithReason(assessment, 'NO_SCHEDULER').includes(node.name),
      recovery: recovery.find((each) => each.node === node.name),
      maintenanceUntil: maintenance.find((each) => each.node === node.name)?.until,
      isPaused: listPausedNodes(assessment).includes(node.name),
    }));
  if (rows.length === 0 && recovery.length > 0) return <Empty title="The nodes cannot be read" />;
  if (rows.length === 0)
    return <Empty title="No nodes">A node appears here with its config, or its first backup.</Empty>;
  return (
    <Table
      layout="nodes"
      rows={rows}
      getKey={({ activity }) => activity.name}
      columns={[
        {
          title: 'Node',
          kind: 'wide',
          cell: ({ activity }) => (
            <>
              <a href={linkToNode(activity)}>
                <strong>{activity.name}</strong>
              </a>
              <Note>
                {activity.isChain && 'Chain, '}
                {formatNumber(activity.newest)} {activity.newest === 1 ? 'backup' : 'backups'}
              </Note>
            </>
          ),
        },
        { title: 'State', kind: 'wide', cell: (row) => <NodeState {...row} assessment={assessment} /> },
        { title: 'Evidence', kind: 'wide', cell: (row) => <Evidence recovery={row.recovery} /> },
        { title: 'Data at risk', cell: (row) => <Loss recovery={row.recovery} checkedAt={checkedAt} /> },
        { title: 'Schedule', cell: (row) => <Schedule {...row} /> },
        { title: 'Last 30 days', kind: 'wide', cell: ({ activity }) => <Days node={activity.name} /> },
      ]}
    />
  );
}

interface RecoveryProps {
  recovery: Recovery | undefined;
}

const NOT_JUDGED = { label: STATE_LABELS.unknown, tone: 'unknown' } as const;

const RESTORABLE_NOTES = { yes: 'Can be restored', no: 'Cannot be restored', unknown: 'May not be restorable' };

interface NodeStateProps extends RecoveryProps {
  verdict: NodeVerdict | undefined;
  assessment: Overview['assessment'];
}

function NodeState({ verdict, recovery, assessment }: NodeStateProps) {
  const { restorable = 'unknown', backup, reason } = recovery ?? { reason: 'not in the config' };
  const { label, tone } = verdict === undefined ? NOT_JUDGED : describeNodeState(verdict);
  const from = backup === undefined ? '' : ` from ${backup}`;
  const problem = verdict && explainNodeState(assessment, verdict);
  return (
    <>
      <Badge tone={tone}>{label}</Badge>
      {problem !== undefined && (
        <div class="reason">
          <Text text={capitalize(abbreviate(problem))} />
        </div>
      )}
      <TextNote text={`${RESTORABLE_NOTES[restorable]}${from}`} />
      {reason !== undefined && <TextNote text={reason} />}
    </>
  );
}

function Evidence({ recovery }: RecoveryProps) {
  const confirmations =
    recovery === undefined ? [] : listConfirmations(recovery).concat(recovery.copied ?? [], recovery.dryRun ?? []);
  if (confirmations.length === 0) return <>–</>;
  return (
    <div class="evidence">
      {confirmations.map((each) => (
        <Confirmed key={each.text} value={each} />
      ))}
    </div>
  );
}

function Loss({ recovery, checkedAt }: RecoveryProps & { checkedAt: string }) {
  if (recovery?.lossSeconds === undefined)
    return recovery?.restorable === 'no' ? <strong>Everything</strong> : <BasisLabel kind="unknown" />;
  if (recovery.isLossUnknown) return <BasisLabel kind="unknown" />;
  const { maxLossSeconds } = recovery;
  const seconds = recovery.lossSeconds + Math.max(0, (now.value - Date.parse(checkedAt)) / 1000);
  return (
    <>
      <strong>{recovery.isReplicated ? 'Nothing' : formatAge(seconds)}</strong>
      {recovery.isReplicated && <Note>replica in step; backup: {formatAge(seconds)}</Note>}
      {maxLossSeconds !== undefined && <Note>limit: {formatAge(maxLossSeconds)}</Note>}
      {maxLossSeconds !== undefined && (
        <Meter
          fraction={seconds / maxLossSeconds}
          label={`${Math.round((100 * seconds) / maxLossSeconds)} % of the target`}
          tone={seconds > maxLossSeconds ? 'fail' : ''}
        />
      )}
    </>
  );
}

interface ScheduleProps extends RecoveryProps {
  activity: NodeActivityJson;
  everySeconds: number | null | undefined;
  maintenanceUntil: string | undefined;
  isPaused: boolean;
  isUnscheduled: boolean;
}

function Schedule({ activity, recovery, everySeconds, maintenanceUntil, isPaused, isUnscheduled }: ScheduleProps) {
  const { nextRunAt, schedulerSeenAt, maxLossSeconds } = recovery ?? {};
  if (activity.run !== null) {
    return (
      <a href={linkToNode(activity)}>
        <Badge tone="active">Running now</Badge>
      </a>
    );
  }
  if (isPaused) return <Badge tone="warn">Paused for a recovery</Badge>;
  if (maintenanceUntil !== undefined) {
    return (
      <>
        <Badge tone="info">Maintenance</Badge>
        <TimeNote label="ends" at={maintenanceUntil} />
      </>
    );
  }
  if (everySeconds === null) return <span class="muted">Off</span>;
  if (everySeconds === undefined && maxLossSeconds === undefined) return <BasisLabel kind="unknown" />;
  return (
    <>
      {everySeconds === undefined ? 'On' : `Every ${formatAge(everySeconds).replace(/^1 (day|week)$/, '$1')}`}
      {nextRunAt !== undefined && <TimeNote label="next" at={nextRunAt} />}
      {isUnscheduled && (
        <div>
          <Badge tone="warn">{describeMissingScheduler(schedulerSeenAt)}</Badge>
        </div>
      )}
      {schedulerSeenAt !== undefined && (
        <TimeNote label={isUnscheduled ? 'last ran' : 'scheduler seen'} at={schedulerSeenAt} />
      )}
    </>
  );
}

/** Loaded after the rest, because it reads more manifests than the checks do. */
function Days({ node }: { node: string }) {
  const { value, problem } = useView('days');
  const days = value?.data.find((each) => each.node === node)?.days;
  if (problem !== undefined) return <BasisLabel kind="unknown" />;
  if (days === undefined) return <div class="days loading" />;
  const summary = `Backups on ${formatCount(days.filter(({ backups }) => backups > 0).length, 'day')}`;
  const failed = days.reduce((sum, { failures }) => sum + failures, 0);
  return (
    <>
      <div class="days" role="img" aria-label={`${summary} of the last ${days.length}`}>
        {days.map(({ day, backups, failures }) => (
          <i
            key={day}
            class={`${backups > 0 ? 'filled' : ''} ${failures > 0 ? 'failed' : ''}`}
            title={`${day}: ${formatCount(backups, 'backup')}, ${formatCount(failures, 'failed run')}`}
          />
        ))}
      </div>
      <Note>from the vault’s records</Note>
      {failed > 0 && <Note>{formatCount(failed, 'failed run')}</Note>}
    </>
  );
}

function SkippedChecks({ checks }: { checks: Overview['assessment']['notChecked'] }) {
  if (checks.length === 0) return null;
  return (
    <details class="panel">
      <summary>What was not checked here</summary>
      <Table
        rows={[...Map.groupBy(checks, ({ reason }) => reason)]}
        getKey={([reason]) => reason}
        columns={[
          {
            title: 'Checks',
            kind: 'wide',
            cell: ([, group]) => capitalize([...new Set(group.map(({ title }) => title))].join(', ')),
          },
          { title: 'Reason', kind: 'wide', cell: ([reason]) => <Sentence text={reason} /> },
        ]}
      />
    </details>
  );
}
