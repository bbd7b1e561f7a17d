import { type Assessment, type HealthFinding, type Recovery, type State } from '#core/checks/findings.ts';
import { listProblems } from '#core/checks/problems.ts';
import { NEEDS } from '#core/checks/results.ts';
import { getNodeState, isUrgent } from '#core/checks/verdict.ts';
import { describeCounterpartyCounts } from '#core/sets/commitments.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatSeconds, formatTable } from '#features/shared/format.ts';
import type { RenderAdvice } from '../command.ts';
import { formatProblems } from './problems.ts';

/** The first line of `status`, on a terminal and in a pipe. */
export function formatVerdict(assessment: Assessment): string {
  const restorable = formatRestorable(assessment.recovery);
  if (assessment.needsAttention) return `NEEDS ATTENTION${formatUrgentSubjects(assessment)}. ${restorable}.`;

  const warnings = listProblems(assessment).length;
  return warnings === 0 ? `${restorable}.` : `${restorable}, with ${formatCount(warnings, 'warning')}.`;
}

/** The verdict names at most this many nodes. */
const MAX_NAMED = 5;

/** `: a, b`. Members and the network are named too. Empty for the only node. */
function formatUrgentSubjects({ nodes, findings }: Assessment): string {
  const isOfNoNode = (finding: HealthFinding) => !nodes.some(({ node }) => finding.nodes.includes(node));
  const others = findings.filter((each) => each.alarm !== undefined && isOfNoNode(each)).map(({ subject }) => subject);
  const urgent = nodes.length === 1 && others.length === 0 ? [] : nodes.filter(({ state }) => isUrgent(state));

  const names = [...urgent.map(({ node }) => node), ...new Set(others)];
  if (names.length === 0) return '';

  const more = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : '';
  return `: ${names.slice(0, MAX_NAMED).join(', ')}${more}`;
}

function formatRestorable(recovery: readonly Recovery[]): string {
  const [only, ...others] = recovery;
  if (only === undefined) return 'There is no backup';
  if (others.length === 0) return `${only.node} ${ONE_NODE[only.restorable]}`;
  return `${recovery.filter(({ restorable }) => restorable === 'yes').length} of ${recovery.length} nodes can be restored`;
}

const ONE_NODE = { yes: 'can be restored', no: 'cannot be restored', unknown: 'may not be restorable' } as const;

/** The states that need a person are in capitals, so that they stand out without color too. */
export const formatState = (state: State): string => (isUrgent(state) ? state.toUpperCase() : state);

export const formatAssessmentProblems = (assessment: Assessment, isVerbose: boolean, render: RenderAdvice): string[] =>
  formatProblems(listProblems(assessment), { render, isVerbose, nodes: assessment.nodes.map(({ node }) => node) });

/** `yes, from validator-1/7; 3 h 5 min would be lost`. */
export function formatRecovery(recovery: Recovery): string {
  const { restorable, backup, lossSeconds, isReplicated, isLossUnknown, reason, counterparties } = recovery;
  const age = lossSeconds === undefined ? undefined : formatSeconds(lossSeconds);
  const lost = isReplicated ? `its replica has every change, and the backup is ${age} old` : `${age} would be lost`;
  const loss = age === undefined || isLossUnknown ? 'the loss is not known' : lost;
  const from = backup === undefined ? '' : `, from ${backup}; ${loss}`;
  const answers = counterparties === undefined ? '' : `; ${describeCounterpartyCounts(counterparties)}`;
  return `${restorable === 'no' ? 'NO' : restorable}${from}${reason === undefined ? '' : ` (${reason})`}${answers}`;
}

/** `verified 38 min ago · restore tested 2 days ago (validator-1/200) · key confirmed 19 days ago`. */
export const formatConfirmations = ({ read, restoreTested, keyConfirmed }: Recovery): string | undefined =>
  restoreTested && [read, restoreTested, keyConfirmed].flatMap((each) => each?.text ?? []).join(' · ');

/** `oldest read 4 days ago · second vault: oldest read 9 days ago; 50 % of backups expire unread`. */
export const formatReadBack = ({ readBack }: Recovery): string | undefined =>
  readBack
    ?.filter(({ vault, isOff }) => vault === 'first' || isOff !== true)
    .map(({ vault, text }) => (vault === 'first' ? text : `second vault: ${text}`))
    .join(' · ');

export const formatTimeUntil = (at: string, now: Date): string =>
  `in ${formatSeconds((Date.parse(at) - now.getTime()) / 1000)}`;

export function formatNextRun({ nextRunAt, maxLossSeconds }: Recovery, now: Date): string | undefined {
  if (nextRunAt === undefined)
    return maxLossSeconds === undefined ? undefined : 'unknown: the scheduler does not seem to be running';
  return `${formatTimeUntil(nextRunAt, now)}, at ${nextRunAt.replace('.000', '')}`;
}

/** Stand for long lists of checks, by what the caller lacked. */
const SUMMARIES: Readonly<Record<string, string>> = {
  NEEDS_PROBE: 'this machine, the logins and the keys (`ledgerhold doctor` tests them)',
  NEEDS_CONFIG: `schedules, running nodes, second vault and AWS (${NEEDS.config})`,
};

/** One line for each reason why checks were not tried. That only `doctor` runs the probes is a detail. */
export function formatNotTried({ notChecked }: Assessment, isVerbose: boolean, render: RenderAdvice): string[] {
  const shown = notChecked.filter(
    ({ subject, problem }) => subject === undefined && (isVerbose || problem !== 'NEEDS_PROBE'),
  );

  return [...Map.groupBy(shown, ({ problem }) => problem)].map(([problem, checks]) => {
    const titles = [...new Set(checks.map(({ title }) => title))].join(', ');
    return `not checked: ${render(SUMMARIES[problem] ?? `${titles} (${checks[0]?.reason})`)}`;
  });
}

export const formatRecoveryTable = (assessment: Assessment): string[] =>
  formatTable(
    assessment.recovery.flatMap((recovery) => {
      const known = formatConfirmations(recovery);
      const reads = formatReadBack(recovery);
      return [
        [
          recovery.node,
          `restorable: ${formatRecovery(recovery)}; state: ${formatState(getNodeState(assessment, recovery.node))}`,
        ],
        ...(known === undefined ? [] : [['', known]]),
        ...(reads === undefined ? [] : [['', `read-back: ${reads}`]]),
      ];
    }),
  );

/** The whole assessment, for a vault without a config. */
export const formatAssessment = (assessment: Assessment, render: RenderAdvice): string[] => [
  formatVerdict(assessment),
  ...formatAssessmentProblems(assessment, false, render),
  ...formatRecoveryTable(assessment),
  ...formatNotTried(assessment, true, render),
];
