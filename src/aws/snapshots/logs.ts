import {
  type DBInstance,
  DescribeDBClusterAutomatedBackupsCommand,
  DescribeDBClustersCommand,
  DescribeDBInstanceAutomatedBackupsCommand,
  DescribeDBInstancesCommand,
  type RDSClient,
  type RestoreWindow,
} from '@aws-sdk/client-rds';
import type { LogWindow, LookAtLog } from '../../core/restore/points.ts';
import { SourceUnusable } from '../../core/snapshots/rds.ts';
import { unlessRds } from './errors.ts';

const DAY_MS = 86_400_000;

/** Rejects with `SourceUnusable` if there is no such database, and no log of a deleted one. */
export const lookAtLogs =
  (client: RDSClient): LookAtLog =>
  async ({ kind, id }) => {
    const reach = await (kind === 'cluster' ? ofCluster(client, id) : ofInstance(client, id));
    // The SDK compares the clocks at each answer, to sign with the right time.
    return reach && { ...reach, now: Date.now() + client.config.systemClockOffset };
  };

type Reach = Omit<LogWindow, 'now'>;

async function ofCluster(client: RDSClient, id: string): Promise<Reach | undefined> {
  const command = new DescribeDBClustersCommand({ DBClusterIdentifier: id });
  const answer = await unlessRds(id, 'DBClusterNotFound', () => client.send(command));
  const found = answer?.DBClusters?.[0];
  if (found === undefined) return ofDeletedCluster(client, id);
  const { EarliestRestorableTime: from, LatestRestorableTime: to } = found;
  return from === undefined || to === undefined ? undefined : { from: from.getTime(), to: to.getTime() };
}

async function ofInstance(client: RDSClient, id: string): Promise<Reach | undefined> {
  const command = new DescribeDBInstancesCommand({ DBInstanceIdentifier: id });
  const answer = await unlessRds(id, 'DBInstanceNotFound', () => client.send(command));
  const found = answer?.DBInstances?.[0];
  if (found === undefined) return ofDeletedInstance(client, id);
  const to = found.LatestRestorableTime;
  if (to === undefined || found.BackupRetentionPeriod === 0) return undefined;
  return { from: await earliest(client, id, found, to), to: to.getTime() };
}

/** Its automated backups may have been retained. */
async function ofDeletedInstance(client: RDSClient, id: string): Promise<Reach> {
  const command = new DescribeDBInstanceAutomatedBackupsCommand({ DBInstanceIdentifier: id });
  const answer = await unlessRds(id, 'DBInstanceAutomatedBackupNotFound', () => client.send(command));
  const all = answer?.DBInstanceAutomatedBackups ?? [];
  return newestOf(
    'instance',
    id,
    all.map((each) => ({ ...each, deleted: each.DbiResourceId })),
  );
}

async function ofDeletedCluster(client: RDSClient, id: string): Promise<Reach> {
  const command = new DescribeDBClusterAutomatedBackupsCommand({ DBClusterIdentifier: id });
  const answer = await unlessRds(id, 'DBClusterAutomatedBackupNotFound', () => client.send(command));
  const all = answer?.DBClusterAutomatedBackups ?? [];
  return newestOf(
    'cluster',
    id,
    all.map((each) => ({ ...each, deleted: each.DbClusterResourceId })),
  );
}

interface Retained {
  readonly deleted?: string | undefined;
  readonly RestoreWindow?: RestoreWindow | undefined;
}

/** Several deleted databases may have had the name. */
function newestOf(kind: string, id: string, retained: readonly Retained[]): Reach {
  const reaches = retained.flatMap(({ deleted, RestoreWindow: window }): Reach[] => {
    const { EarliestTime: from, LatestTime: to } = window ?? {};
    if (deleted === undefined || from === undefined || to === undefined) return [];
    return [{ from: from.getTime(), to: to.getTime(), deleted }];
  });
  const [newest] = reaches.toSorted((a, b) => b.to - a.to);
  if (newest !== undefined) return newest;
  throw new SourceUnusable(
    `RDS has no ${kind} ${id} in this account and Region, and no retained log of it`,
    'Correct its name in the config. If it was deleted, restore the newest set, without --at.',
  );
}

/** Only its automated backups say it. If RDS does not list them: the earliest time that their retention allows. */
async function earliest(client: RDSClient, id: string, found: DBInstance, to: Date): Promise<number> {
  const command = new DescribeDBInstanceAutomatedBackupsCommand({ DBInstanceIdentifier: id });
  const answer = await unlessRds(id, 'DBInstanceAutomatedBackupNotFound', () => client.send(command));
  const backup = answer?.DBInstanceAutomatedBackups?.find(({ DbiResourceId: resource }) => {
    return resource === undefined || resource === found.DbiResourceId;
  });
  const told = backup?.RestoreWindow?.EarliestTime?.getTime();
  const kept = to.getTime() - (found.BackupRetentionPeriod ?? 1) * DAY_MS;
  return told ?? Math.max(kept, found.InstanceCreateTime?.getTime() ?? 0);
}
