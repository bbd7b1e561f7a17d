import { CfnDBCluster, CfnDBInstance } from 'aws-cdk-lib/aws-rds';
import type { Database } from '../props.ts';
import { readProperties, warnAtSynthesis } from '../roles.ts';

/** Warns if a database of the app has no transaction log, or would lose it when it is deleted. Changes no setting. */
export function warnOfLosableLog(database: Database): void {
  const defined = database.node.defaultChild;
  if (!(defined instanceof CfnDBInstance || defined instanceof CfnDBCluster)) return;
  const loss = 'so a recovery would lose everything since the last snapshot';
  warnAtSynthesis(database, 'ledgerhold:transaction-log', () => {
    const { BackupRetentionPeriod, DeleteAutomatedBackups, DeletionProtection } = readProperties(defined) ?? {};
    if (Number(BackupRetentionPeriod) === 0)
      return `${database.node.path} has no automated backups and no transaction log, ${loss}. Give it a \`backupRetention\` of at least one day.`;
    if (DeleteAutomatedBackups === false || DeletionProtection === true) return undefined;
    return `deleting ${database.node.path} would also delete its transaction log, ${loss}. Give it \`deleteAutomatedBackups: false\` or \`deletionProtection: true\`.`;
  });
}
