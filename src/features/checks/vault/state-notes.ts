import { type CheckFinding, toSkippedFinding, toWarnFinding } from '#core/checks/results.ts';
import { getErrorCode, getErrorMessage } from '#core/errors.ts';
import { formatNoticeId, type PolicyNotice } from '#core/retention/config-change.ts';
import { formatCount } from '#core/text/format-count.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Context } from '../../shared/context.ts';
import { openKnownBackups } from '../../shared/inventory/known-backups.ts';
import { openConfigState, readConfigState } from '../../shared/schedules/config-changes.ts';
import { openDryRunState } from '../../shared/schedules/dry-runs.ts';
import { openJobFailures } from '../../shared/schedules/job-failures.ts';

const REMEDY = 'Check the disk of the state folder. If the file is damaged, delete it.';

/**
 * Only these files of the state folder show that a vault has lost its newest backup, that a job of `serve` fails, or
 * that it runs with another config.
 */
export async function checkStateNotes(
  ctx: Context,
  nodes: readonly { readonly name: string }[],
): Promise<CheckFinding[]> {
  const stores = [
    ...nodes.flatMap(({ name }) => [openKnownBackups(ctx, name), openDryRunState(ctx, name)]),
    openJobFailures(ctx, 'audit'),
    openJobFailures(ctx, 'copy'),
    openConfigState(ctx),
  ];

  const findings = await mapConcurrent(stores, async (store): Promise<CheckFinding[]> => {
    try {
      await store.read();
      return [];
    } catch (error) {
      // The check of the schedule names a state folder that is closed to this user.
      if (getErrorCode(error) === 'EACCES') return [];

      const text = `a note in the state folder could not be read: ${getErrorMessage(error)}`;
      return [{ ...toSkippedFinding('STATE_UNREADABLE', text, REMEDY), hasFailed: true }];
    }
  });
  return [...findings.flat(), ...(await checkConfigOfService(ctx, nodes))];
}

async function checkConfigOfService(
  ctx: Context,
  nodes: readonly { readonly name: string }[],
): Promise<CheckFinding[]> {
  const { hasChanged = false, refusal, notices = [] } = (await readConfigState(ctx)) ?? {};

  // `serve` checks only the nodes that it backs up, but the day of a retired node also needs its notification.
  const isShown = ({ node }: PolicyNotice) => ctx.follower !== undefined || nodes.some(({ name }) => name === node);
  const findings = notices.filter(isShown).map(toNoticeFinding);

  if (refusal !== undefined) {
    const text = `\`ledgerhold serve\` backs up by its earlier config and deletes nothing, because it cannot take up the edited one: ${refusal.message}`;
    findings.push({ ...toWarnFinding('CONFIG_NOT_TAKEN_UP', text, refusal.remedy), alarm: 'RETENTION_FAILED' });
  } else if (hasChanged) {
    const text = '`ledgerhold serve` has not taken up the edited config yet, and deletes nothing until then';
    findings.push(toWarnFinding('CONFIG_CHANGE_PENDING', text, 'Wait until the running backups have ended.'));
  }
  return findings;
}

function toNoticeFinding(notice: PolicyNotice): CheckFinding {
  const { node, change, backups, until } = notice;
  const end = until === undefined ? 'for a day after this notification' : `until ${until}`;
  const text = `${node}: the edited config drops ${formatCount(backups, 'backup')} that \`ledgerhold serve\` kept when ${change}. The earlier settings still apply ${end}`;
  const remedy = `Preview it with \`ledgerhold prune --dry-run\`. If this is a mistake, correct the config. To apply it now, run \`ledgerhold prune --node ${node}\`.`;

  return {
    ...toWarnFinding('RETENTION_CHANGE_PENDING', text, remedy),
    subject: node,
    alarm: 'POLICY_SHORTENED',
    occurrence: formatNoticeId(notice),
  };
}
