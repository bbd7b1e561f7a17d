import { formatCount } from '../../../core/format-count.ts';
import { describeRestoreEntry } from '../../../core/restore/restore-log.ts';
import { getAgeWarning } from '../../../core/restore/set-age.ts';
import { describeTakeover } from '../../../core/restore/takeover.ts';
import { formatSeconds, formatTimeAgo } from '../../../features/shared/format.ts';
import type { NodeStatus } from '../../../features/status/network/node-status.ts';
import type { NetworkStatus } from '../../../features/status/network/status.ts';
import type { Holder } from '../../../protocols/fence.ts';
import { formatFindings, formatNotChecked } from '../assessment.ts';
import { formatChainStatus } from '../chain/status.ts';
import { formatMemberDeliverySummary, formatUnreadableMember } from '../members/members.ts';
import { renderLeftoverRows } from '../restore/leftover-databases.ts';
import { buildAbsentIdentitiesRows } from './identities.ts';
import {
  buildRecoveryRows,
  formatActiveRun,
  formatDrill,
  formatFailedRun,
  formatOverdueSuffix,
  formatRowsThatHaveText,
  formatSchedule,
  type StatusRow,
} from './status-rows.ts';

export function formatNetworkStatus(result: NetworkStatus): string[] {
  const { now, assessment } = result;
  const sections = [
    formatFindings(assessment.findings),
    ...result.nodes.map((node) => formatNodeStatus(node, now)),
    ...result.chains.map((chain) => formatChainStatus(chain, now)),
    ...result.members.map(({ status, isDisabled }) => formatMemberDeliverySummary(status, now, isDisabled)),
    ...result.unreadableMembers.map((member) => formatUnreadableMember(member)),
    formatNotChecked(assessment),
  ].filter((lines) => lines.length > 0);
  return [
    formatVerdict(assessment),
    `${result.network}, in ${result.vault}`,
    ...sections.flatMap((lines) => ['', ...lines]),
  ];
}

function formatVerdict({ needsAttention, recovery }: NetworkStatus['assessment']): string {
  const restorable = recovery.filter((each) => each.restorable === 'yes').length;
  return `${needsAttention ? 'NEEDS ATTENTION: ' : ''}${restorable} of ${formatCount(recovery.length, 'node')} can be restored.`;
}

export const formatNodeStatus = (node: NodeStatus, now: Date): string[] => [
  `${node.node}  ${formatSchedule(node)}`,
  ...formatRowsThatHaveText([
    ...buildRecoveryRows(node, now),
    ...buildLastSetRows(node, now),
    ...buildRunRestoreAndDrillRows(node, now),
  ]),
];

function buildLastSetRows(node: NodeStatus, now: Date): StatusRow[] {
  const { last, age, logLag } = node;
  if (last === undefined) return [['last backup', `none yet${formatOverdueSuffix(node)}`]];
  return [
    [
      'last backup',
      `${node.node}/${last.value.seq}, ${formatTimeAgo(last.value.sealedAt, now)}${formatOverdueSuffix(node)}`,
    ],
    ['order', last.value.verdict.status === 'proven' ? 'verified' : 'NOT verified'],
    ['age', age && getAgeWarning(age)],
    ['upgraded', node.upgraded],
    ...buildAbsentIdentitiesRows(last.value),
    ...Object.entries(node.rpoSeconds).map(([component, seconds]) => [
      `RPO ${component}`,
      formatRpo(seconds, logLag?.answer[component]),
    ]),
    ['RPO by log', formatUnknownReasonIfAny(logLag?.unasked)],
    ['backups kept', String(node.kept)],
  ];
}

const formatRpo = (secondsBySets: number, secondsByLog: number | undefined): string =>
  secondsByLog === undefined
    ? formatSeconds(secondsBySets)
    : `${formatSeconds(secondsBySets)} by backups, ${formatSeconds(secondsByLog)} by its log`;

const formatUnknownReasonIfAny = (error: string | undefined): string | undefined =>
  error === undefined ? undefined : `unknown: ${error}`;

/** The step is also a value of the JSON, which keeps its own words. */
const formatRunStep = (step: string): string =>
  step
    .replace(/^claimed$/, 'starting')
    .replace(/^capturing /, 'backing up ')
    .replace('between captures, or sealing', 'between stages, or signing');

const NO_DRILL = 'never; `ledgerhold restore test` measures how long a restore takes';

function buildRunRestoreAndDrillRows(node: NodeStatus, now: Date): StatusRow[] {
  const { failed, drill, laterDrill, inProgress, executionsError, leftDatabases, takeover, restored, holders } = node;
  return [
    ...node.damaged.map(({ level, text }) => [level === 'violation' ? 'DAMAGED' : 'unreadable', text]),
    [
      'in progress',
      inProgress &&
        `${inProgress.run}, since ${formatTimeAgo(inProgress.since, now)}: ${formatRunStep(inProgress.step)}`,
    ],
    [
      'not queried',
      executionsError === undefined ? undefined : `${executionsError}; running work is known only from the vault`,
    ],
    ...node.running.map((lease) => ['running', `${formatActiveRun(lease, now)}, ${lease.holder}`]),
    ['failed', failed && formatFailedRun(failed, now)],
    ['may send', takeover && describeTakeover(takeover)],
    ['senders', holders && formatKeyHolders(holders)],
    ['restored', restored && describeRestoreEntry(restored)],
    ...renderLeftoverRows(leftDatabases.answer),
    ['left over', formatUnknownReasonIfAny(leftDatabases.unasked)],
    ['restore test', drill === undefined ? NO_DRILL : formatDrill(drill, now)],
    ['later test', laterDrill && formatDrill(laterDrill, now)],
  ];
}

const HOLDER_STATES = { active: 'may send', paused: 'is paused', unknown: 'cannot be asked' } as const;

/** Says which of the nodes that share the same keys may send transactions. */
function formatKeyHolders(holders: readonly Holder[]): string {
  const text = holders.map(({ at, state }) => `${at} ${HOLDER_STATES[state]}`).join(', ');
  const areSeveralActive = holders.filter(({ state }) => state === 'active').length > 1;
  return areSeveralActive ? `BOTH CAN SPEND THE SAME ASSETS: ${text}; pause one of them` : text;
}
