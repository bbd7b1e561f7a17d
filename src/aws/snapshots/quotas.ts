import { type AccountQuota, DescribeAccountAttributesCommand, type RDSClient } from '@aws-sdk/client-rds';
import { SnapshotsUnavailable } from '../../core/snapshots/janitor.ts';
import type { SnapshotQuota, SnapshotQuotas } from '../../core/snapshots/quota.ts';

/** How many manual snapshots this account may have in this Region, and has. Rejects with `SnapshotsUnavailable`. */
export async function snapshotQuotas(client: RDSClient): Promise<SnapshotQuotas> {
  const quotas = await accountQuotas(client);
  return { instance: quotaNamed(quotas, 'ManualSnapshots'), cluster: quotaNamed(quotas, 'ManualClusterSnapshots') };
}

/** Percent of the quota that is used, of the kind that is fuller. Rejects with `SnapshotsUnavailable`. */
export async function snapshotQuotaUsed(client: RDSClient): Promise<number> {
  const quotas = Object.values(await snapshotQuotas(client));
  return Math.max(...quotas.map(({ used, max }) => (max === 0 ? 100 : (100 * used) / max)));
}

async function accountQuotas(client: RDSClient): Promise<readonly AccountQuota[]> {
  try {
    return (await client.send(new DescribeAccountAttributesCommand({}))).AccountQuotas ?? [];
  } catch (cause) {
    const why = cause instanceof Error ? cause.name : 'no answer';
    throw unknown(`RDS did not return its quotas: ${why}`, { cause });
  }
}

function quotaNamed(quotas: readonly AccountQuota[], name: string): SnapshotQuota {
  const { Used: used, Max: max } = quotas.find(({ AccountQuotaName }) => AccountQuotaName === name) ?? {};
  if (used === undefined || max === undefined) throw unknown(`RDS does not say how much of ${name} is used`);
  return { used, max };
}

const unknown = (what: string, options?: ErrorOptions) =>
  new SnapshotsUnavailable(
    what,
    'Run again later. If it fails again, deploy again: that restores the rights of this step.',
    options,
  );
