import { type AccountQuota, DescribeAccountAttributesCommand, type RDSClient } from '@aws-sdk/client-rds';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { getHighestQuotaPercent, type SnapshotQuota, type SnapshotQuotas } from '#core/snapshots/quota.ts';
import { callAws, type ErrorRules } from '../clients/translate-error.ts';

/** Fetches the limit and usage of manual snapshots in this account and Region. Rejects with `SnapshotsUnavailable`. */
export async function fetchSnapshotQuotas(client: RDSClient): Promise<SnapshotQuotas> {
  const quotas = await fetchAccountQuotas(client);
  return { instance: requireQuota(quotas, 'ManualSnapshots'), cluster: requireQuota(quotas, 'ManualClusterSnapshots') };
}

export const fetchHighestSnapshotQuotaPercent = async (client: RDSClient): Promise<number> =>
  getHighestQuotaPercent(await fetchSnapshotQuotas(client));

export async function fetchAccountQuotas(client: RDSClient): Promise<readonly AccountQuota[]> {
  const rules: ErrorRules = {
    toError: ({ reason }) => createQuotaUnknownError(`RDS did not return its quotas: ${reason}`),
  };
  return (await callAws(rules, () => client.send(new DescribeAccountAttributesCommand({})))).AccountQuotas ?? [];
}

function requireQuota(quotas: readonly AccountQuota[], name: string): SnapshotQuota {
  const { Used: used, Max: max } = quotas.find(({ AccountQuotaName }) => AccountQuotaName === name) ?? {};
  if (used === undefined || max === undefined)
    throw createQuotaUnknownError(`RDS does not say how much of ${name} is used`);
  return { used, max };
}

const createQuotaUnknownError = (message: string) =>
  new SnapshotsUnavailable(
    message,
    'Run again later. If it fails again, deploy again: that restores this step’s permissions.',
  );
