import { toWarnFinding } from '#core/checks/results.ts';
import { SNAPSHOT_MISSING, type TaskFailure } from '#core/evidence/record.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { formatCount } from '#core/text/format-count.ts';
import { DAY_SECONDS } from '#core/time/schedule.ts';
import { readForgetRequests } from '../sets/forget-requests.ts';
import { damageCheck, tasksCheck } from './evidence.ts';
import type { Inspector, VaultCheck } from './inspect.ts';
import type { CheckedNode } from './ports.ts';
import { overdueReadsCheck } from './read-back.ts';
import { retentionWaitCheck } from './retention.ts';
import type { CheckJob } from './run.ts';

export interface RetiredNode extends Pick<CheckedNode, 'name' | 'kind' | 'hasSecondVault' | 'isReadBackOff'> {
  /** Only there does scheduled retention continue. */
  readonly isOnAws: boolean;
  /** Whether the config still says where its snapshots are. */
  readonly isInConfig?: boolean;
}

/** The checks of a retired node are about its kept backups. None of them asks for a new one. */
export function createRetiredNodeJobs(
  { isOnAws, isInConfig = false, ...known }: RetiredNode,
  inspector: Inspector,
): CheckJob[] {
  const schedule = { enabled: false, everySeconds: DAY_SECONDS, timeZone: 'UTC', isOnAws };
  const node: CheckedNode = { ...known, schedule, isRetired: true };

  // Nothing would end the recorded failure of a task that has stopped running for this node.
  const isCurrent = ({ task, name }: TaskFailure): boolean => {
    if (task !== 'retention') return task === 'read-back';
    return isOnAws || (isInConfig && name === SNAPSHOT_MISSING);
  };
  const readEvidence: Inspector['readEvidence'] = async () => {
    const evidence = await inspector.readEvidence(node);
    return { ...evidence, failures: evidence.failures.filter(isCurrent) };
  };

  return [damageCheck, tasksCheck, overdueReadsCheck, ...(isOnAws ? [retentionWaitCheck, forgetWaitCheck] : [])]
    .filter((check) => check.appliesTo?.(node) ?? true)
    .map((check) => ({ check, subject: node.name, run: () => check.run(node, { ...inspector, readEvidence }) }));
}

const forgetWaitCheck: VaultCheck = {
  ...retentionWaitCheck,
  run: async ({ name }, { vault, readTrust, now }) => {
    const requests = await readForgetRequests(vault, name, await readTrust());

    return requests
      .filter(({ dueAt }) => dueAt > now)
      .map(({ seqs, by, dueAt }) => {
        const text = `${name}: ${by} has asked to forget ${formatCount(seqs.length, 'backup')}, which will be deleted after ${formatIsoSeconds(dueAt.getTime())}`;
        const remedy = 'If this is a mistake, put the backups on hold with `ledgerhold hold` before then.';
        return {
          ...toWarnFinding('FORGET_PENDING', text, remedy),
          alarm: 'POLICY_SHORTENED',
          occurrence: dueAt.toISOString(),
        };
      });
  },
};
