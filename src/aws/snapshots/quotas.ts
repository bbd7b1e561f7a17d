import { type AccountQuota, DescribeAccountAttributesCommand, type RDSClient } from '@aws-sdk/client-rds';
import { SnapshotsUnavailable } from '../../core/snapshots/janitor.ts';
import { getHighestQuotaPercent, type SnapshotQuota, type SnapshotQuotas } from '../../core/snapshots/quota.ts';

/** Fetches the limit and usage of manual snapshots in this account and Region. Rejects with `SnapshotsUnavailable`. */
export async function fetchSnapshotQuotas(client: RDSClient): Promise<SnapshotQuotas> {
  const quotas = await fetchAccountQuotas(client);
  return { instance: requireQuota(quotas, 'ManualSnapshots'), cluster: requireQuota(quotas, 'ManualClusterSnapshots') };
}

export const fetchHighestSnapshotQuotaPercent = async (client: RDSClient): Promise<number> =>
  getHighestQuotaPercent(await fetchSnapshotQuotas(client));

export async function fetchAccountQuotas(client: RDSClient): Promise<readonly AccountQuota[]> {
  try {
    return (await client.send(new DescribeAccountAttributesCommand({}))).AccountQuotas ?? [];
  } catch (cause) {
    const why = cause instanceof Error ? cause.name : 'no answer';
    throw createQuotaUnknownError(`RDS did not return its quotas: ${why}`, { cause });
  }
}

function requireQuota(quotas: readonly AccountQuota[], name: string): SnapshotQuota {
  const { Used: used, Max: max } = quotas.find(({ AccountQuotaName }) => AccountQuotaName === name) ?? {};
  if (used === undefined || max === undefined)
    throw createQuotaUnknownError(`RDS does not say how much of ${name} is used`);
  return { used, max };
}

const createQuotaUnknownError = (message: string, options?: ErrorOptions) =>
  new SnapshotsUnavailable(
    message,
    'Run again later. If it fails again, deploy again: that restores this step’s permissions.',
    options,
  );
