import {
  DescribeDBClusterParameterGroupsCommand,
  DescribeDBParameterGroupsCommand,
  DescribeDBSubnetGroupsCommand,
  DescribeOptionGroupsCommand,
  type RDSClient,
} from '@aws-sdk/client-rds';
import type { GroupFacts, GroupField, RestoreNeeds } from '#core/restore/rds-groups.ts';
import { getGroupFamily } from '#core/restore/rds-versions.ts';
import type { SnapshotKind } from '#core/snapshots/snapshots.ts';
import { createRdsClient } from './client.ts';
import { fetchRdsSourceFacts, type RdsSourceFacts } from './describe.ts';

export interface PresentState extends RestoreNeeds {
  readonly facts: RdsSourceFacts | undefined;
}

/** Looks at the present database `id`, and for groups. Rejects with `RdsUnavailable` or `RdsRefused`. */
export async function fetchRestoreNeeds(
  describeSecurityGroup: (region: string, id: string) => Promise<unknown>,
  region: string,
  kind: SnapshotKind,
  id: string,
): Promise<PresentState> {
  const rds = createRdsClient(region);
  const describe = async (field: GroupField, name: string): Promise<GroupFacts> => {
    if (field === 'securityGroups') return describeSecurityGroup(region, name).then(() => ({ exists: true }));
    if (field !== 'subnetGroup') return { exists: true, family: await fetchFamily(rds, kind, field, name) };

    const { DBSubnetGroups } = await rds.send(new DescribeDBSubnetGroupsCommand({ DBSubnetGroupName: name }));
    return { exists: (DBSubnetGroups?.[0]?.SubnetGroupStatus ?? 'Complete') === 'Complete' };
  };
  const describeGroup: RestoreNeeds['describeGroup'] = (field, name) =>
    describe(field, name).catch((error: Error) =>
      /Group\.?NotFound|GroupId\.Malformed/.test(error.name) ? { exists: false } : {},
    );

  return { facts: await fetchRdsSourceFacts(rds, kind, id), describeGroup };
}

async function fetchFamily(
  rds: RDSClient,
  kind: SnapshotKind,
  field: GroupField,
  name: string,
): Promise<string | undefined> {
  if (field === 'optionGroup') {
    const { OptionGroupsList } = await rds.send(new DescribeOptionGroupsCommand({ OptionGroupName: name }));
    const { EngineName: engine, MajorEngineVersion: version } = OptionGroupsList?.[0] ?? {};
    return engine === undefined || version === undefined ? undefined : getGroupFamily(engine, version);
  }

  if (field === 'parameterGroup' && kind === 'cluster') {
    const command = new DescribeDBClusterParameterGroupsCommand({ DBClusterParameterGroupName: name });
    return (await rds.send(command)).DBClusterParameterGroups?.[0]?.DBParameterGroupFamily;
  }

  const command = new DescribeDBParameterGroupsCommand({ DBParameterGroupName: name });
  return (await rds.send(command)).DBParameterGroups?.[0]?.DBParameterGroupFamily;
}
