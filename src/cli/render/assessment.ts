import { NEEDS } from '../../core/checks/results.ts';
import type { Assessment, HealthFinding, Recovery } from '../../core/findings.ts';
import { formatSeconds, formatTable } from '../../features/shared/format.ts';

export const formatFindings = (findings: readonly HealthFinding[]): string[] =>
  findings.flatMap(({ severity, message, remedy, runbook }) => [
    `${severity.padEnd(7)}  ${message}`,
    ...(remedy === undefined ? [] : [`         → ${remedy}`]),
    ...(runbook === undefined || remedy?.includes(runbook) === true ? [] : [`         → ${runbook}`]),
  ]);

/** `yes, from validator-1/7; 3 h 5 min would be lost`. */
export function formatRecovery({ restorable, backup, lossSeconds, reason }: Recovery): string {
  const loss = lossSeconds === undefined ? 'the loss is not known' : `${formatSeconds(lossSeconds)} would be lost`;
  const from = backup === undefined ? '' : `, from ${backup}; ${loss}`;
  return `${restorable === 'no' ? 'NO' : restorable}${from}${reason === undefined ? '' : ` (${reason})`}`;
}

/** `read 38 min ago · restore tested 2 d ago (validator-1/200) · key confirmed 19 d ago`. */
export const formatConfirmations = ({ read, restoreTested, keyConfirmed }: Recovery): string | undefined =>
  restoreTested && [read, restoreTested, keyConfirmed].flatMap((each) => each?.text ?? []).join(' · ');

export function formatNextRun({ nextRunAt, maxLossSeconds }: Recovery, now: Date): string | undefined {
  if (nextRunAt === undefined)
    return maxLossSeconds === undefined ? undefined : 'not known: no scheduler is seen at work';
  return `in ${formatSeconds((Date.parse(nextRunAt) - now.getTime()) / 1000)}, at ${nextRunAt.replace('.000', '')}`;
}

/** Stand for long lists of checks, by the reason why they were left out. */
const SUMMARIES: Readonly<Record<string, string>> = {
  [NEEDS.probe]: 'this machine, the logins and the keys (`ledgerhold doctor` tests them)',
  [NEEDS.config]: `schedules, running nodes, second vault and AWS (${NEEDS.config})`,
};

/** One line for each check that could not run, and one for all checks that were left out for the same reason. */
export function formatNotChecked({ notChecked }: Assessment): string[] {
  return [...Map.groupBy(notChecked, ({ reason }) => reason)].map(
    ([reason, checks]) =>
      `not checked: ${SUMMARIES[reason] ?? `${[...new Set(checks.map(({ title }) => title))].join(', ')} (${reason})`}`,
  );
}

/** The whole assessment, for a vault without a config. */
export const formatAssessment = (assessment: Assessment): string[] => [
  ...formatFindings(assessment.findings),
  ...formatTable(
    assessment.recovery.flatMap((recovery) => {
      const known = formatConfirmations(recovery);
      return [
        [recovery.node, `restorable: ${formatRecovery(recovery)}`],
        ...(known === undefined ? [] : [['', known]]),
      ];
    }),
  ),
  ...formatNotChecked(assessment),
];
