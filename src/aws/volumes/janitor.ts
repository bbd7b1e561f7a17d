import { paginateDescribeSnapshots } from '@aws-sdk/client-ec2';
import type { OwnVolume, VolumeJanitor } from '../../core/sets/volumes.ts';
import { TAG } from '../../core/snapshots/snapshots.ts';
import { callEc2 } from './errors.ts';
import type { Ec2Reach } from './reach.ts';
import { removeSnapshot } from './snapshots.ts';

/** For a network's snapshots in one Region. Rejects with `Ec2Refused` or `Ec2Unavailable`. */
export function ebsJanitor(network: string, reach: Ec2Reach): VolumeJanitor<OwnVolume[]> {
  return {
    list: (node) => callEc2(`to list the snapshots in ${reach.region}`, () => listed(network, node, reach)),
    remove: ({ id }) => removeSnapshot(id.slice(id.indexOf('/') + 1), reach),
  };
}

async function listed(network: string, node: string, { ec2, region }: Ec2Reach): Promise<OwnVolume[]> {
  const found: OwnVolume[] = [];
  const Filters = [
    { Name: `tag:${TAG.network}`, Values: [network] },
    { Name: `tag:${TAG.node}`, Values: [node] },
  ];
  for await (const { Snapshots = [] } of paginateDescribeSnapshots({ client: ec2 }, { OwnerIds: ['self'], Filters })) {
    for (const { SnapshotId, State, StorageTier, Tags = [] } of Snapshots) {
      const tag = (name: string) => Tags.find(({ Key }) => Key === name)?.Value;
      const [slot, fence] = [tag(TAG.slot), Number(tag(TAG.fence))];
      if (slot === undefined || !Number.isInteger(fence)) continue;
      // From the archive nobody can make a volume.
      const isReady = State === 'completed' && StorageTier !== 'archive';
      found.push({ kind: 'volume', id: `${region}/${SnapshotId}`, isReady, slot, fence });
    }
  }
  return found;
}
