import { CreateSnapshotCommand } from '@aws-sdk/client-ec2';
import type { BegunSnapshot, Cutting, OwnVolume, VolumeJanitor } from '../../core/sets/volumes.ts';
import { TAG } from '../../core/snapshots/snapshots.ts';
import { volumesNamed, volumesOn } from './describe.ts';
import { BootVolume, told } from './errors.ts';
import { ebsJanitor } from './janitor.ts';
import { type Ec2Reach, reachEc2 } from './reach.ts';
import { cutEbs, type WantedVolume } from './snapshots.ts';

export interface PlacedVolume extends WantedVolume {
  readonly region: string;
}

/** Checks, takes and deletes EBS snapshots. The SDK's default chain supplies credentials. */
export function openEbs(reachIn: (region: string) => Ec2Reach = reachEc2) {
  return {
    /**
     * Checks that a volume can be snapshotted. Rejects with `Ec2Refused` if it does not exist or permission is missing,
     * with `VolumeDetached` if it is not attached, and with `BootVolume` if its instance boots from it.
     */
    look: async ({ ebs, region }: PlacedVolume): Promise<void> => {
      const reach = reachIn(region);
      const instance = (await volumesNamed([ebs], reach)).get(ebs)?.instance;
      if (instance !== undefined && (await volumesOn(instance, reach)).boot === ebs)
        throw new BootVolume(ebs, instance);
      // The dry run includes a tag, because tagging needs a separate permission.
      const TagSpecifications = [{ ResourceType: 'snapshot' as const, Tags: [{ Key: TAG.slot, Value: 'none' }] }];
      const command = new CreateSnapshotCommand({ VolumeId: ebs, TagSpecifications, DryRun: true });
      await reach.ec2.send(command).catch((error: unknown) => {
        // EC2 reports a successful dry run with this error.
        if (error instanceof Error && error.name === 'DryRunOperation') return;
        throw told(error, `to take a snapshot of ${ebs}`, { volume: ebs, region });
      });
    },
    /** Starts a snapshot of each volume. Both maps are keyed by component. See `startEbsSnapshots`. */
    cut: async (
      volumes: ReadonlyMap<string, PlacedVolume>,
      cutting: Cutting,
    ): Promise<ReadonlyMap<string, BegunSnapshot>> => {
      const begun = new Map<string, BegunSnapshot>();
      for (const [region, there] of Map.groupBy(volumes, ([, each]) => each.region)) {
        const snapshots = await cutEbs(
          there.map(([, each]) => each),
          reachIn(region),
          cutting,
        );
        for (const [component, { ebs }] of there) {
          const snapshot = snapshots.get(ebs);
          if (snapshot !== undefined) begun.set(component, snapshot);
        }
      }
      return begun;
    },
    janitor: (network: string, region: string): VolumeJanitor<OwnVolume[]> => ebsJanitor(network, reachIn(region)),
  };
}
