import { RDS_LOG_LAG_SECONDS } from '#core/restore/points.ts';
import { describeQuotaRequest, describeSnapshotBudget, type SnapshotBudget } from '#core/retention/snapshot-budget.ts';
import { formatRetention } from '#core/sets/retention-policy.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { CheckedBudget } from '#features/backup/snapshot-budget.ts';
import { formatSeconds, formatTable } from '#features/shared/format.ts';
import type { NodeBackupPlan, RetentionDecision } from '#features/status/plan/node-plan.ts';
import { type BackupPlan, hasFailingNode } from '#features/status/plan/plan.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatChainPlan } from '../chain/plan.ts';
import { formatCost, formatRetrievalFees } from '../cost.ts';

/** The most sets whose retention is listed. The JSON has all of them. */
const MAX_SHOWN_SETS = 20;

const FOR_GIVEN_SIZE = 'This is an estimate for the given size. The vault was not read.';
const NO_COST = 'There is no cost to estimate for this size: the config has neither `aws` nor a vault in S3.';

export function formatBackupPlan(plan: BackupPlan, render: RenderAdvice): string[] {
  if (plan.isForGivenSize)
    return [plan.cost === undefined ? NO_COST : FOR_GIVEN_SIZE, ...formatEstimates(plan, render)];

  const starter = plan.isVaultPending ? 'After `cdk deploy`, its schedule' : render('`ledgerhold backup`');
  return [
    `This is a preview: nothing was changed. ${hasFailingNode(plan) ? 'Correct the errors below first.' : `${starter} takes this backup.`}`,
    ...formatTable([
      ['network name', plan.network],
      ['vault', plan.vault],
      ['encrypted', plan.encrypted],
      ['signed with', plan.signingKey],
    ]),
    ...plan.nodes.flatMap((node) => formatNodePlan(node, render)),
    ...plan.chains.flatMap(formatChainPlan),
    ...formatEstimates(plan, render),
  ];
}

const formatEstimates = (plan: BackupPlan, render: RenderAdvice): string[] => [
  ...formatSnapshotBudgets(plan.snapshotBudgets, plan.copyBudgets, render),
  ...formatCost(plan.cost),
  ...formatRetrievalFees(plan.retrievalFees),
  ...plan.problems.flatMap(({ severity, message, remedy }) => [
    '',
    `${severity === 'fail' ? 'error' : 'warning'}: ${message}`,
    `  ${render(remedy)}`,
  ]),
];

function formatNodePlan(
  { prepared, everySeconds, calls, logs, keep, retention, warnings }: NodeBackupPlan,
  render: RenderAdvice,
): string[] {
  const { node, protocol, plan } = prepared;
  const every = formatSeconds(everySeconds);
  const from = node.at === undefined ? '' : ` from ${node.at}`;
  return [
    '',
    `${node.name}  ${protocol.title}`,
    ...plan.waves.flatMap((wave, index) => [
      index === 0 ? '  backed up first:' : '  backed up after those have finished:',
      ...formatTable(
        wave.map((component) => [`    ${component}`, calls.get(component) ?? '', plan.reasons[component] ?? '']),
      ),
    ]),
    ...formatTable([
      ['  every', `${every}${from}, so a restore loses at most ${every} of changes, plus the time that a backup takes`],
      ...describeLogRestoreDataLoss(logs).map((loss) => ['  by log', `${loss}; \`status --verbose\` measures it`]),
      ['  retention', `${formatRetention(keep) || 'keeps all backups'}; ${summarizeRetention(retention)}`],
      ...(retention ?? [])
        .slice(0, MAX_SHOWN_SETS)
        .map((each) => [`    ${each.set}`, formatRetentionDecision(each, render)]),
      ...warnings.map((warning) => ['  warning', render(warning)]),
    ]),
  ];
}

/** Describes what `restore plan --at latest` loses of the databases that have an archived transaction log. */
function describeLogRestoreDataLoss({ rds, pgBackRest }: NodeBackupPlan['logs']): string[] {
  const behind = formatSeconds(RDS_LOG_LAG_SECONDS);
  return [
    ...(rds.length === 0 ? [] : [`about ${behind} of ${rds.join(', ')}, if RDS keeps automated backups`]),
    ...(pgBackRest.length === 0 ? [] : [`what pgBackRest has not archived yet of ${pgBackRest.join(', ')}`]),
  ];
}

function summarizeRetention(retention: NodeBackupPlan['retention']): string {
  if (retention === undefined) return 'nothing is removed: see the warning';
  if (retention.length === 0) return 'no backups yet';
  const kept = retention.filter(({ keep }) => keep).length;
  const removed = retention.length - kept;
  return `of ${formatCount(retention.length, 'backup')} ${formatCount(kept, 'is', 'are')} kept, ${removed} would be removed`;
}

function formatRetentionDecision({ keep, reasons, snapshots }: RetentionDecision, render: RenderAdvice): string {
  if (keep) return `kept: ${render(reasons.join('; '))}`;
  return `removed: ${reasons.join('; ')}${snapshots.length === 0 ? '' : `, and the snapshots ${snapshots.join(', ')}`}`;
}

function formatSnapshotBudgets(
  budgets: readonly CheckedBudget[],
  copies: readonly SnapshotBudget[],
  render: RenderAdvice,
): string[] {
  if (budgets.length === 0) return [];
  return [
    '',
    ...formatTable([
      ...budgets.flatMap((budget) => [['RDS', describeSnapshotBudget(budget)], ...formatQuotaAdvice(budget, render)]),
      ...copies.map(({ kind, most, limit }) => [
        'RDS',
        `at most ${most} copies of ${kind}s at a time in the second vault; its quota has room for ${limit}`,
      ]),
    ]),
  ];
}

function formatQuotaAdvice({ overrun, request }: CheckedBudget, render: RenderAdvice): string[][] {
  if (overrun !== undefined)
    return [
      ['  warning', overrun.text],
      ['', render(overrun.remedy)],
    ];
  return request === undefined ? [] : [['  note', render(describeQuotaRequest(request))]];
}
