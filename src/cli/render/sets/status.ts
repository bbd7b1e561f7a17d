import { listPausedNodes } from '#core/checks/verdict.ts';
import { describeRestoreEntry } from '#core/restore/restore-log.ts';
import { getAgeWarning } from '#core/restore/set-age.ts';
import { describeTakeover } from '#core/restore/takeover.ts';
import { ORDER_WORDS } from '#core/sets/order-words.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatSeconds, formatTimeAgo } from '#features/shared/format.ts';
import type { NodeStatus } from '#features/status/network/node-status.ts';
import type { NetworkStatus } from '#features/status/network/status.ts';
import type { Holder } from '#protocols/contracts/fence.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatAssessmentProblems, formatNotTried, formatVerdict } from '../assessment.ts';
import { formatChainStatus } from '../chain/status.ts';
import { formatMemberDeliverySummary, formatUnreadableMember, isUpToDate } from '../members/members.ts';
import { renderCopyRows } from '../restore/copy.ts';
import { renderLeftoverRows } from '../restore/leftover-databases.ts';
import { buildAbsentIdentitiesRows } from './identities.ts';
import {
  buildDrillRows,
  buildReadBackRow,
  buildRecoveryRows,
  formatActiveRun,
  formatFailedRun,
  formatOverdueSuffix,
  formatRowsThatHaveText,
  formatSchedule,
  formatSummary,
  type StatusRow,
} from './status-rows.ts';

/** For a pipe: the verdict, the findings, and a line for each node, with whatever is wrong or under way. */
export function formatNetworkStatus(result: NetworkStatus, isVerbose: boolean, render: RenderAdvice): string[] {
  const { assessment } = result;
  const findings = formatAssessmentProblems(assessment, isVerbose, render);
  const sections = [
    ...formatNodeSections(result, isVerbose, render),
    ...formatNetworkSections(result, isVerbose, render),
    formatNotTried(assessment, isVerbose, render),
  ];
  const body = isVerbose
    ? [[`Network ${result.network}, vault ${result.vault}`], findings, ...sections]
    : [[...findings, ...sections.flat(), render(MORE)]];
  const paragraphs = body.filter((lines) => lines.length > 0);
  const verdict = `${formatVerdict(assessment)}${formatGenesisNeeds(result)}`;
  return [verdict, ...paragraphs.flatMap((lines, index) => (index === 0 ? lines : ['', ...lines]))];
}

export function formatNodeSections(result: NetworkStatus, isVerbose: boolean, render: RenderAdvice): string[][] {
  const { now, assessment } = result;
  const paused = listPausedNodes(assessment);

  return [
    ...result.nodes.map((node) => formatNodeStatus(node, now, isVerbose, render, paused.includes(node.node))),
    ...result.chains.map((chain) => formatChainStatus(chain, now, isVerbose, render)),
  ];
}

/** The members, the retired nodes, the vaults' place and the audits. */
export function formatNetworkSections(result: NetworkStatus, isVerbose: boolean, render: RenderAdvice): string[][] {
  const { now, assessment } = result;
  const current = result.members.filter(({ status }) => isVerbose || status.member.state !== 'left');
  const members = current.filter((member) => isVerbose || result.unknownProgress.length > 0 || !isUpToDate(member));
  const upToDate = current.length - members.length;
  const copyRows = renderCopyRows(result.otherCopies);

  return [
    ...members.map((member) => formatMemberDeliverySummary(member, now, render)),
    ...result.unreadableMembers.map((member) => formatUnreadableMember(member, render)),
    upToDate === 0 ? [] : [`${formatCount(upToDate, 'member has', 'members have')} received all backups.`],
    assessment.retired === undefined ? [] : [`Retired: ${assessment.retired.join(', ')}.`],
    formatOtherNodes(result.otherNodes),
    copyRows.length === 0 ? [] : ['Nodes that are not in the config:', ...formatRowsThatHaveText(copyRows)],
    result.isOnOneMachine === true ? [ON_ONE_MACHINE] : [],
    formatAudits(assessment, now, isVerbose),
  ];
}

function formatOtherNodes(others: NetworkStatus['otherNodes']): string[] {
  if (others?.unasked !== undefined) return [`The vault’s other nodes were not checked: ${others.unasked}`];

  return (others?.answer ?? []).map(({ node, isBackedUpElsewhere, settle }) =>
    isBackedUpElsewhere
      ? `${node}: another scheduler has backed it up lately, so this config does not prune it. To move it here, stop that schedule and enable the node in this config.`
      : `${node}: no record shows that this config has retired it, so it keeps all its backups. To apply this config’s policy, run \`${settle}\`, first with --dry-run.`,
  );
}

/** Sentences that continue the verdict. */
export function formatGenesisNeeds(result: NetworkStatus): string {
  const lacking = result.chains.filter(({ lacksGenesis, recovery }) => lacksGenesis && recovery?.restorable === 'yes');
  const needs = lacking.map(({ node }) => ` A restore of ${node} also needs its genesis file, which is not backed up.`);
  return needs.join('');
}

function formatAudits({ audits = [] }: NetworkStatus['assessment'], now: Date, isVerbose: boolean): string[] {
  if (audits.length === 0) return isVerbose ? ['No daily audit has completed yet.'] : [];
  const describe = ({ vault, completedAt }: (typeof audits)[number]) =>
    `the ${vault === 'first' ? 'vault' : 'second vault'} ${formatTimeAgo(completedAt, now)}`;
  return [`Last audit: ${audits.map(describe).join(', ')}.`];
}

const ON_ONE_MACHINE = 'Note: no copy of the backups would survive this machine. Add a `secondVault` elsewhere.';

const MORE = 'Add --verbose for details. `ledgerhold doctor` also tests logins and keys.';

export const formatNodeStatus = (
  node: NodeStatus,
  now: Date,
  isVerbose: boolean,
  render: RenderAdvice,
  isPaused = false,
): string[] => [
  isVerbose ? `${node.node}  ${formatSchedule(node)}` : formatSummary(node, now, isPaused),
  ...formatRowsThatHaveText([
    ...(isVerbose ? [...buildRecoveryRows(node, now, isPaused), ...buildLastBackupRows(node, now)] : []),
    buildReadBackRow(node, isVerbose),
    ...buildNodeNoteRows(node, now, isVerbose, render),
  ]),
];

export const buildNodeNoteRows = (
  node: NodeStatus,
  now: Date,
  isVerbose: boolean,
  render: RenderAdvice,
): StatusRow[] => [
  ...buildWarningRows(node, render),
  ...buildActivityRows(node, now, isVerbose, render),
  ...buildDrillRows(node, now, isVerbose, render),
];

function buildLastBackupRows(node: NodeStatus, now: Date): StatusRow[] {
  const { last, logLag } = node;
  if (last === undefined) return [['last backup', `none yet${formatOverdueSuffix(node, now)}`]];
  return [
    [
      'last backup',
      `${node.node}/${last.value.seq}, ${formatTimeAgo(node.recoveryPoint ?? last.value.sealedAt, now)}${formatOverdueSuffix(node, now)}`,
    ],
    ['databases', last.value.verdict.status === 'proven' ? ORDER_WORDS.proven : undefined],
    ...Object.entries(node.rpoSeconds).map(([component, seconds]) => [
      `${component} would lose`,
      formatRpo(seconds, logLag?.answer[component]),
    ]),
    ['catches up until', node.catchUpUntil],
    ['backups kept', String(node.kept)],
  ];
}

function buildWarningRows({ last, age, upgraded, logLag }: NodeStatus, render: RenderAdvice): StatusRow[] {
  if (last === undefined) return [];
  return [
    ['databases', last.value.verdict.status === 'proven' ? undefined : ORDER_WORDS[last.value.verdict.status]],
    ['age', age && getAgeWarning(age)],
    ['upgraded', upgraded],
    ...buildAbsentIdentitiesRows(last.value, render),
    ['transaction log', formatUnknownReasonIfAny(logLag?.unasked)],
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
    .replace('between captures, or sealing', 'between two databases, or signing');

function buildActivityRows(node: NodeStatus, now: Date, isVerbose: boolean, render: RenderAdvice): StatusRow[] {
  const { failed, inProgress, executionsError, leftDatabases, takeover, restored, holders } = node;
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
    ['failed', failed && formatFailedRun(failed, now, isVerbose)],
    ['may send', takeover && describeTakeover(takeover)],
    ['senders', holders && formatKeyHolders(holders, render)],
    ['restored', isVerbose ? restored && describeRestoreEntry(restored) : undefined],
    ...renderCopyRows(node.copies),
    ...renderLeftoverRows(leftDatabases.answer),
    ['old databases', isVerbose ? formatUnknownReasonIfAny(leftDatabases.unasked) : undefined],
  ];
}

const HOLDER_STATES = { active: 'may send', paused: 'is paused', unknown: 'cannot be asked' } as const;

/** Says which of the nodes that share the same keys may send transactions. */
function formatKeyHolders(holders: readonly Holder[], render: RenderAdvice): string {
  const text = holders.map(({ at, state }) => `${at} ${HOLDER_STATES[state]}`).join(', ');
  const areSeveralActive = holders.filter(({ state }) => state === 'active').length > 1;
  return areSeveralActive
    ? `BOTH CAN SPEND THE SAME ASSETS: ${text}; run ${render('`ledgerhold doctor`')} before you pause one`
    : text;
}
