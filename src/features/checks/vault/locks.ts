import { findShortLocks } from '../../../config/retention/lock-periods.ts';
import { type CheckFinding, toSkippedFinding, toWarnFinding } from '../../../core/checks/results.ts';
import { UNLOCKED_REMEDY } from '../../../core/storage/object-lock.ts';
import { DAY_SECONDS } from '../../../core/time/schedule.ts';
import { formatSeconds } from '../../shared/format.ts';
import {
  listRenewedVaults,
  openRenewalStates,
  type RenewalState,
  type RenewedVault,
} from '../../shared/inventory/locks.ts';
import type { ListedCheck } from '../check.ts';

/** Reports what this machine's `serve` has recorded about its last renewal of each vault's locks. */
export const locksCheck: ListedCheck = {
  id: 'locks',
  title: 'renewal of locks',
  needs: 'config',
  alarm: 'LOCKS_NOT_RENEWED',
  appliesTo: (config) => listRenewedVaults(config).length > 0,
  run: async (ctx) => {
    const states = await openRenewalStates(ctx).read();
    return listRenewedVaults(ctx.config).flatMap(
      (vault) => judgeRenewal(vault, states?.[vault.id], ctx.clock.now()) ?? [],
    );
  },
};

/** Warns of backups that are kept far longer than they are locked. */
export const lockPeriodCheck: ListedCheck = {
  id: 'lock-period',
  title: 'period of locks',
  needs: 'probe',
  appliesTo: (config) => findShortLocks(config).length > 0,
  run: async ({ config }) =>
    findShortLocks(config).map(({ message, remedy }) => toWarnFinding('LOCK_PERIOD_UNSUITABLE', message, remedy)),
};

const RUN_SERVE = 'Run `ledgerhold serve`, or `ledgerhold serve --once` from cron: no other command renews locks.';

function judgeRenewal({ policy }: RenewedVault, state: RenewalState | undefined, now: Date): CheckFinding | undefined {
  const toAlarm = (text: string, remedy: string): CheckFinding => ({
    ...toWarnFinding('LOCKS_NOT_RENEWED', text, remedy),
    alarm: 'LOCKS_NOT_RENEWED',
  });
  if (state === undefined)
    return toSkippedFinding('LOCKS_NEVER_RENEWED', '`serve` has not renewed locks on this machine yet', RUN_SERVE);
  const { failure, triedAt, unlocked } = state;
  if (failure !== undefined)
    return toAlarm(`locks were not renewed: ${failure.message}`, `${failure.remedy} \`ledgerhold serve\` tries again.`);
  const seconds = (now.getTime() - triedAt) / 1000;
  // After half of the period without a renewal, the first locks end.
  const isOverdue = seconds > (Math.min(policy.recordDays, policy.artifactDays) * DAY_SECONDS) / 2;
  if (isOverdue) return toAlarm(`locks were last renewed ${formatSeconds(seconds)} ago`, RUN_SERVE);
  return unlocked === undefined ? undefined : toAlarm(unlocked, UNLOCKED_REMEDY);
}
