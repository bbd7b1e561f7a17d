import {
  DescribeDBClusterParameterGroupsCommand,
  DescribeDBParameterGroupsCommand,
  DescribeDBSubnetGroupsCommand,
  DescribeOptionGroupsCommand,
} from '@aws-sdk/client-rds';
import type { GroupField, RestoreNeeds } from '../../core/restore/rds-groups.ts';
import type { SnapshotKind } from '../../core/snapshots/snapshots.ts';
import { createRdsClient } from './client.ts';
import { fetchRdsSourceFacts, type RdsSourceFacts } from './describe.ts';

/** Looks at the present database `id`, and for groups. Rejects with `RdsUnavailable` or `RdsRefused`. */
export async function fetchRestoreNeeds(
  describeSecurityGroup: (region: string, id: string) => Promise<unknown>,
  region: string,
  kind: SnapshotKind,
  id: string,
): Promise<RestoreNeeds & { readonly facts: RdsSourceFacts | undefined }> {
  const rds = createRdsClient(region);
  const describe = async (field: GroupField, name: string): Promise<unknown> => {
    if (field === 'securityGroups') return describeSecurityGroup(region, name);
    if (field === 'subnetGroup') {
      const { DBSubnetGroups } = await rds.send(new DescribeDBSubnetGroupsCommand({ DBSubnetGroupName: name }));
      return (DBSubnetGroups?.[0]?.SubnetGroupStatus ?? 'Complete') === 'Complete';
    }
    if (field === 'optionGroup') return rds.send(new DescribeOptionGroupsCommand({ OptionGroupName: name }));
    return field === 'parameterGroup' && kind === 'cluster'
      ? rds.send(new DescribeDBClusterParameterGroupsCommand({ DBClusterParameterGroupName: name }))
      : rds.send(new DescribeDBParameterGroupsCommand({ DBParameterGroupName: name }));
  };
  const exists: RestoreNeeds['exists'] = (field, name) =>
    describe(field, name).then(
      (answer) => answer !== false,
      (error: Error) => (/Group\.?NotFound|GroupId\.Malformed/.test(error.name) ? false : undefined),
    );
  const facts = await fetchRdsSourceFacts(rds, kind, id);
  return { facts, present: facts?.settings, exists };
}
