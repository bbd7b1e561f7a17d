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

/** Snapshots of volumes on EC2. Credentials come from where the SDK finds them. */
export function openEbs(reachIn: (region: string) => Ec2Reach = reachEc2) {
  return {
    /**
     * Rejects with `Ec2Refused` if the volume does not exist, or nobody here may take snapshots of it, with `VolumeDetached` if
     * nobody uses it, and with `BootVolume` if it has more than data.
     */
    look: async ({ ebs, region }: PlacedVolume): Promise<void> => {
      const reach = reachIn(region);
      const instance = (await volumesNamed([ebs], reach)).get(ebs)?.instance;
      if (instance !== undefined && (await volumesOn(instance, reach)).boot === ebs)
        throw new BootVolume(ebs, instance);
      // With a tag, because that needs another permission.
      const TagSpecifications = [{ ResourceType: 'snapshot' as const, Tags: [{ Key: TAG.slot, Value: 'none' }] }];
      const command = new CreateSnapshotCommand({ VolumeId: ebs, TagSpecifications, DryRun: true });
      await reach.ec2.send(command).catch((error: unknown) => {
        // EC2's way to say that it would do it.
        if (error instanceof Error && error.name === 'DryRunOperation') return;
        throw told(error, `to take a snapshot of ${ebs}`, { volume: ebs, region });
      });
    },
    /** By component. See `cutEbs`. */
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
