import { paginateDescribeSnapshots } from '@aws-sdk/client-ec2';
import type { ManagedVolumeSnapshot, VolumeJanitor } from '#core/sets/volumes.ts';
import { TAG } from '#core/snapshots/snapshots.ts';
import type { Ec2Deps } from './deps.ts';
import { callEc2 } from './errors.ts';
import { removeEbsSnapshot } from './snapshots.ts';

/** Lists and deletes a network's EBS snapshots in one Region. Rejects with `Ec2Refused` or `Ec2Unavailable`. */
export function createEbsJanitor(network: string, deps: Ec2Deps): VolumeJanitor<ManagedVolumeSnapshot[]> {
  return {
    list: (node) => callEc2(`to list the snapshots in ${deps.region}`, () => listNodeSnapshots(network, node, deps)),
    remove: ({ id }) => removeEbsSnapshot(id.slice(id.indexOf('/') + 1), deps),
  };
}

async function listNodeSnapshots(
  network: string,
  node: string,
  { ec2, region }: Ec2Deps,
): Promise<ManagedVolumeSnapshot[]> {
  const found: ManagedVolumeSnapshot[] = [];
  const Filters = [
    { Name: `tag:${TAG.network}`, Values: [network] },
    { Name: `tag:${TAG.node}`, Values: [node] },
  ];
  for await (const { Snapshots = [] } of paginateDescribeSnapshots({ client: ec2 }, { OwnerIds: ['self'], Filters })) {
    for (const { SnapshotId, State, StorageTier, Tags = [] } of Snapshots) {
      const getTag = (name: string) => Tags.find(({ Key }) => Key === name)?.Value;
      const slot = getTag(TAG.slot);
      const fence = Number(getTag(TAG.fence));
      if (slot === undefined || !Number.isInteger(fence)) continue;
      // A volume cannot be created from an archived snapshot.
      const isReady = State === 'completed' && StorageTier !== 'archive';
      found.push({ kind: 'volume', id: `${region}/${SnapshotId}`, isReady, slot, fence });
    }
  }
  return found;
}
