import { keepsAll, PERIODS, type RetentionPolicy } from '#core/sets/retention-policy.ts';
import { type LockSettings, toLockPolicy } from '#core/storage/object-lock.ts';
import { formatCount } from '#core/text/format-count.ts';
import { DAY_SECONDS } from '#core/time/schedule.ts';
import { isSecondVaultCopiedOnAws } from '../from-aws.ts';
import type { AnyNode } from '../nodes.ts';
import { isChainNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { getIntervalSeconds } from '../sets/every.ts';

/** A backup is kept far longer than it is locked if it is kept for more than four periods, and a month beyond the first. */
const isFarLonger = (keptDays: number, lockedDays: number): boolean =>
  keptDays > Math.max(4 * lockedDays, lockedDays + 31);

function countKeptDays(node: AnyNode, policy: RetentionPolicy): number {
  if (keepsAll(policy) || policy.history === 'forever') return Infinity;
  const { keepLast = 0, within = 0, history = 0 } = policy;
  const seconds = Math.max(keepLast * getIntervalSeconds(node), within, history);
  return Math.max(seconds / DAY_SECONDS, ...PERIODS.map(({ rule, days }) => (policy[rule] ?? 0) * days));
}

/** Finds the vaults whose locks are not renewed, and end long before their backups expire. */
export function findShortLocks(config: Config, { isDeploying = false } = {}): { message: string; remedy: string }[] {
  const { aws, secondVault, nodes } = config;
  const check = (section: string, settings: LockSettings | 'none' | undefined, ownPolicy?: RetentionPolicy) => {
    if (settings === undefined || settings === 'none' || toLockPolicy(settings, 'self-hosted').renew === true)
      return [];

    const { records, artifacts } = settings;
    const exposed = nodes.filter((node) => {
      const policy = isChainNode(node) ? undefined : (ownPolicy ?? node.retention ?? config.retention);
      return isFarLonger(countKeptDays(node, policy ?? {}), isChainNode(node) ? records : Math.min(records, artifacts));
    });
    const names = exposed.map(({ name }) => name).join(', ');
    const message = `backups of ${names} are kept far longer than \`${section}.objectLock\` locks them (artifacts: ${formatCount(artifacts, 'day')}, records: ${formatCount(records, 'day')}), so an attacker can delete the older ones`;
    return exposed.length === 0 ? [] : [{ message, remedy: `Set \`${section}.objectLock.renew: true\`.` }];
  };
  if (aws !== undefined || isDeploying) {
    const policies = [undefined, isSecondVaultCopiedOnAws(config) ? secondVault?.retention : undefined];
    return policies.flatMap((policy) => check('aws', aws?.objectLock, policy)).slice(0, 1);
  }
  return [
    ...check('vault.s3', config.vault.s3?.objectLock),
    // A second bucket without a policy keeps all backups.
    ...check('secondVault.s3', secondVault?.s3?.objectLock, secondVault?.retention ?? {}),
  ];
}
