import { type CheckFinding, checkUnlessUnread, toOkFinding, toSkippedFinding } from '#core/checks/results.ts';
import { type DatabaseTies, describeTie, describeUncheckedTie, explainFixedName } from '#core/restore/rds-ties.ts';
import { listSnapshotSources } from '../../backup/snapshot-sources.ts';
import type { AccountCheck } from '../check.ts';

const UNREAD_REMEDY =
  'Deploy this version, or allow rds:DescribeBlueGreenDeployments, rds:DescribeIntegrations, rds:DescribeDBProxies and rds:DescribeDBProxyTargets.';

/** Names what a recovery in RDS would leave to a person. */
export const rdsTiesCheck: AccountCheck = {
  id: 'rds-ties',
  title: 'what is tied to the databases in RDS',
  run: async ({ config, setNodes }) => {
    const sources = setNodes.flatMap((node) => listSnapshotSources(node));
    const databases = new Map(sources.map((source) => [`${source.kind} ${source.id}`, source]));
    const rds = (await import('#aws/snapshots/open.ts')).openSnapshotRestorer(config.aws?.region);

    const findings: CheckFinding[] = [];
    for (const { kind, id } of databases.values()) {
      const check = async () => toTieFindings(id, await rds.listTies(kind, id));
      findings.push(...(await checkUnlessUnread(`what is tied to ${id}`, check)));
    }
    return findings;
  },
};

function toTieFindings(id: string, { ties, unchecked }: DatabaseTies): CheckFinding[] {
  const skipped = unchecked.map((each) =>
    toSkippedFinding('RDS_TIES_UNREAD', describeUncheckedTie(id, each), UNREAD_REMEDY),
  );
  if (ties.length === 0) return skipped;

  const fixed = explainFixedName(ties);
  const naming =
    fixed === undefined ? '' : `The restored database keeps its new name, because ${id} cannot be renamed. `;
  const text = `a restore of ${id} does not bring back ${ties.map(describeTie).join(', ')}`;
  const remedy = `${naming}\`ledgerhold restore run --dry-run\` lists the manual steps.`;
  return [{ ...toOkFinding(text), remedy }, ...skipped];
}
