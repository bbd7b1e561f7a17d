import {
  type DBInstance,
  DescribeDBClusterAutomatedBackupsCommand,
  DescribeDBInstanceAutomatedBackupsCommand,
  type RDSClient,
  type RestoreWindow,
} from '@aws-sdk/client-rds';
import type { LogWindow, ReadLogWindow } from '#core/restore/points.ts';
import { SourceUnusable } from '#core/snapshots/rds.ts';
import { DAY_MS } from '#core/time/day.ts';
import { fetchCluster, fetchInstance } from './describe.ts';
import { callRdsIgnoringError } from './errors.ts';

/** Reads point-in-time restore windows. Rejects with `SourceUnusable` if neither the database nor its log exists. */
export const createRestoreWindowReader =
  (client: RDSClient): ReadLogWindow =>
  async ({ kind, id }) => {
    const range = await (kind === 'cluster'
      ? fetchClusterRestoreWindow(client, id)
      : fetchInstanceRestoreWindow(client, id));
    // The SDK tracks the offset to AWS's clock from each response, for request signing. Use it to get AWS's time.
    return range && { ...range, now: Date.now() + client.config.systemClockOffset };
  };

type RestoreRange = Omit<LogWindow, 'now'>;

async function fetchClusterRestoreWindow(client: RDSClient, id: string): Promise<RestoreRange | undefined> {
  const found = await fetchCluster(client, id);
  if (found === undefined) return requireRetainedWindow('cluster', id, await listClusterBackups(client, id));
  const { EarliestRestorableTime: from, LatestRestorableTime: to } = found;
  return from === undefined || to === undefined ? undefined : { from: from.getTime(), to: to.getTime() };
}

async function fetchInstanceRestoreWindow(client: RDSClient, id: string): Promise<RestoreRange | undefined> {
  const found = await fetchInstance(client, id);
  if (found === undefined) return requireRetainedWindow('instance', id, await listInstanceBackups(client, id));
  const to = found.LatestRestorableTime;
  if (to === undefined || found.BackupRetentionPeriod === 0) return undefined;
  return { from: await fetchEarliestRestoreTime(client, id, found, to), to: to.getTime() };
}

async function listInstanceBackups(client: RDSClient, id: string) {
  const command = new DescribeDBInstanceAutomatedBackupsCommand({ DBInstanceIdentifier: id });
  const response = await callRdsIgnoringError(id, 'DBInstanceAutomatedBackupNotFound', () => client.send(command));
  return response?.DBInstanceAutomatedBackups ?? [];
}

async function listClusterBackups(client: RDSClient, id: string) {
  const command = new DescribeDBClusterAutomatedBackupsCommand({ DBClusterIdentifier: id });
  const response = await callRdsIgnoringError(id, 'DBClusterAutomatedBackupNotFound', () => client.send(command));
  return response?.DBClusterAutomatedBackups ?? [];
}

type AutomatedBackup = Partial<Record<'DbiResourceId' | 'DbClusterResourceId', string | undefined>> & {
  readonly RestoreWindow?: RestoreWindow | undefined;
};

/**
 * A deleted database can still be restored if its automated backups were retained. Several may have had the same name,
 * so this picks the one whose restore window ends last.
 */
function requireRetainedWindow(kind: string, id: string, retained: readonly AutomatedBackup[]): RestoreRange {
  const ranges = retained.flatMap((backup): RestoreRange[] => {
    const deleted = backup.DbiResourceId ?? backup.DbClusterResourceId;
    const { EarliestTime: from, LatestTime: to } = backup.RestoreWindow ?? {};
    if (deleted === undefined || from === undefined || to === undefined) return [];
    return [{ from: from.getTime(), to: to.getTime(), deleted }];
  });
  const [newest] = ranges.toSorted((a, b) => b.to - a.to);
  if (newest !== undefined) return newest;
  throw new SourceUnusable(
    `RDS has no ${kind} ${id} in this account and Region, and no retained log of it`,
    'Correct its name in the config. If it was deleted, restore the newest backup, without --at.',
  );
}

/** Reads the earliest restore time from the automated backups. Without any, estimates it from the retention period. */
async function fetchEarliestRestoreTime(
  client: RDSClient,
  id: string,
  instance: DBInstance,
  latestRestoreTime: Date,
): Promise<number> {
  const backup = (await listInstanceBackups(client, id)).find(({ DbiResourceId: resource }) => {
    return resource === undefined || resource === instance.DbiResourceId;
  });
  const reported = backup?.RestoreWindow?.EarliestTime?.getTime();
  const retentionStart = latestRestoreTime.getTime() - (instance.BackupRetentionPeriod ?? 1) * DAY_MS;
  return reported ?? Math.max(retentionStart, instance.InstanceCreateTime?.getTime() ?? 0);
}
