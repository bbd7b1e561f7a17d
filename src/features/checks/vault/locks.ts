import { findShortLocks } from '#config/retention/lock-periods.ts';
import { type CheckFinding, toOkFinding, toSkippedFinding, toWarnFinding } from '#core/checks/results.ts';
import { tryRead } from '#core/errors.ts';
import { UNLOCKED_REMEDY } from '#core/storage/object-lock.ts';
import { DAY_SECONDS } from '#core/time/schedule.ts';
import type { Store } from '#stores/kind.ts';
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

/** Says whether a vault without `objectLock` gets locks. Call it after a write of a locked file to `store`. */
export async function checkDefaultLocks({ vault, inspectDefaultLocks }: Store): Promise<CheckFinding[]> {
  if (inspectDefaultLocks === undefined) return [];

  const unlocked = `files in ${vault.url} get no locks`;
  const read = await tryRead(inspectDefaultLocks);
  if (read.failure !== undefined)
    return [toSkippedFinding('BUCKET_SETTINGS_UNREAD', `${unlocked}: ${read.failure.message}`, read.failure.remedy)];

  switch (read.value) {
    case 'off':
      return [];
    case 'on':
      return [toOkFinding(`files in ${vault.url} are locked in governance mode, and \`serve\` renews the locks`)];
    case 'default retention':
      return [toOkFinding(`files in ${vault.url} are locked by the bucket’s default retention, which is not renewed`)];
    case 'denied': {
      const text = `${unlocked}, because this login may not read whether the bucket has Object Lock`;
      return [toSkippedFinding('BUCKET_SETTINGS_UNREAD', text, 'Allow s3:GetBucketObjectLockConfiguration.')];
    }
    case 'refused': {
      const remedy = 'Allow s3:PutObjectRetention and s3:GetObjectRetention, or set `objectLock: none` under `s3`.';
      return [toWarnFinding('LOCKS_REFUSED', `${unlocked}, although the bucket has Object Lock`, remedy)];
    }
  }
}

const RUN_SERVE = 'Run `ledgerhold serve`, or `ledgerhold serve --once` from cron: no other command renews locks.';

function judgeRenewal(
  { policy, isDefault }: RenewedVault,
  state: RenewalState | undefined,
  now: Date,
): CheckFinding | undefined {
  const toAlarm = (text: string, remedy: string): CheckFinding => ({
    ...toWarnFinding('LOCKS_NOT_RENEWED', text, remedy),
    alarm: 'LOCKS_NOT_RENEWED',
  });
  // Only `serve` and `doctor` ask whether the bucket has Object Lock.
  if (state?.isOff === true || (state === undefined && isDefault)) return undefined;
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
