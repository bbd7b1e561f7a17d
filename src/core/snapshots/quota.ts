import { defineError } from '../errors.ts';
import type { SnapshotKind } from './snapshots.ts';

/** Manual snapshots in an account and Region. */
export interface SnapshotQuota {
  readonly used: number;
  readonly max: number;
}

export type SnapshotQuotas = Readonly<Record<SnapshotKind, SnapshotQuota>>;

/** Number of snapshots that a run makes, for each kind. */
type SnapshotNeeds = Readonly<Record<SnapshotKind, number>>;

/** The snapshots of a run would exceed the account's quota. Nothing was captured. */
export const QuotaReached = defineError('QuotaReached', 'refused');

/** Throws `QuotaReached` unless there is room for all snapshots of a run. */
export function assertSnapshotQuotaAvailable(node: string, needs: SnapshotNeeds, quotas: SnapshotQuotas): void {
  const short = (['instance', 'cluster'] as const).flatMap((kind) => {
    const { used, max } = quotas[kind];
    const over = used + needs[kind] - max;
    return needs[kind] === 0 || over <= 0
      ? []
      : [
          `${used} manual snapshots of ${kind}s + ${needs[kind]} of this run = ${max + over}, ${over} over the quota of ${max}`,
        ];
  });
  if (short.length === 0) return;
  throw new QuotaReached(
    `the snapshots of ${node} do not fit into this account and Region: ${short.join('; ')}`,
    'Keep fewer backups in the config and run retention, or ask Service Quotas for more manual snapshots of RDS.',
  );
}

/** The percentage used of the instance or the cluster quota, whichever is higher. */
export const getHighestQuotaPercent = (quotas: SnapshotQuotas): number =>
  Math.max(...Object.values(quotas).map(({ used, max }) => (max === 0 ? 100 : (100 * used) / max)));
