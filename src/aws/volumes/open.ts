import { isIPv4 } from 'node:net';
import { CreateSnapshotCommand } from '@aws-sdk/client-ec2';
import { type CheckFinding, toUnreadFinding } from '#core/checks/results.ts';
import { tryRead } from '#core/errors.ts';
import type {
  ManagedVolumeSnapshot,
  PendingSnapshot,
  VolumeJanitor,
  VolumeSnapshotContext,
} from '#core/sets/volumes.ts';
import { TAG } from '#core/snapshots/snapshots.ts';
import { WrongVolume } from '#io/volumes/errors.ts';
import { translateAwsError } from '../clients/translate-error.ts';
import { createEc2Deps, type Ec2Deps } from './deps.ts';
import { fetchAttachedVolumes, findInstanceByAddress, listInstanceVolumes } from './describe.ts';
import { BootVolume, buildEc2Rules } from './errors.ts';
import { createEbsJanitor } from './janitor.ts';
import { type ConfiguredVolume, startEbsSnapshots } from './snapshots.ts';

export interface RegionalVolume extends ConfiguredVolume {
  readonly region: string;
}

/** Checks, takes and deletes EBS snapshots. The SDK's default chain supplies credentials. */
export function createEbsSnapshotOperations(createDeps: (region: string) => Ec2Deps = createEc2Deps) {
  return {
    /**
     * Checks that a volume can be snapshotted. Rejects with `Ec2Refused` if it does not exist or permission is missing,
     * with `VolumeDetached` if it is not attached, with `BootVolume` if its instance boots from it, and with
     * `WrongVolume` if `serverAddress` is that of another instance. Resolves to what could not be checked.
     */
    look: async ({ ebs, region }: RegionalVolume, serverAddress?: string): Promise<CheckFinding[]> => {
      const deps = createDeps(region);
      const instance = (await fetchAttachedVolumes([ebs], deps)).get(ebs)?.instance;
      const unchecked = instance === undefined ? [] : await checkInstance(ebs, instance, serverAddress, deps);
      // The dry run includes a tag, because tagging needs a separate permission.
      const TagSpecifications = [{ ResourceType: 'snapshot' as const, Tags: [{ Key: TAG.slot, Value: 'none' }] }];
      const command = new CreateSnapshotCommand({ VolumeId: ebs, TagSpecifications, DryRun: true });
      await deps.ec2.send(command).catch((error: unknown) => {
        // EC2 reports a successful dry run with this error.
        if (error instanceof Error && error.name === 'DryRunOperation') return;
        throw translateAwsError(error, buildEc2Rules(`to take a snapshot of ${ebs}`, { volume: ebs, region }));
      });
      return unchecked;
    },
    /** Rejects with `Ec2Refused` if the volume does not exist, and with `VolumeDetached` if it is not attached. */
    describe: ({ ebs, region }: RegionalVolume) => fetchAttachedVolumes([ebs], createDeps(region)),
    /** Starts a snapshot of each volume. Both maps are keyed by component. See `startEbsSnapshots`. */
    cut: async (
      volumes: ReadonlyMap<string, RegionalVolume>,
      context: VolumeSnapshotContext,
    ): Promise<ReadonlyMap<string, PendingSnapshot>> => {
      const begun = new Map<string, PendingSnapshot>();
      for (const [region, regionVolumes] of Map.groupBy(volumes, ([, each]) => each.region)) {
        const snapshots = await startEbsSnapshots(
          regionVolumes.map(([, each]) => each),
          createDeps(region),
          context,
        );
        for (const [component, { ebs }] of regionVolumes) {
          const snapshot = snapshots.get(ebs);
          if (snapshot !== undefined) begun.set(component, snapshot);
        }
      }
      return begun;
    },
    janitor: (network: string, region: string): VolumeJanitor<ManagedVolumeSnapshot[]> =>
      createEbsJanitor(network, createDeps(region)),
  };
}

/** Rejects with `BootVolume` if `instance` boots from the volume, and with `WrongVolume` if the server is elsewhere. */
async function checkInstance(
  ebs: string,
  instance: string,
  serverAddress: string | undefined,
  deps: Ec2Deps,
): Promise<CheckFinding[]> {
  const { boot, vpc } = await listInstanceVolumes(instance, deps);
  if (boot === ebs) throw new BootVolume(ebs, instance);
  if (vpc === undefined || serverAddress === undefined || !isIPv4(serverAddress) || serverAddress.startsWith('127.'))
    return [];

  const found = await tryRead(() => findInstanceByAddress(vpc, serverAddress, deps));
  // The snapshot does not need this answer.
  if (found.failure !== undefined) return [toUnreadFinding(`the instance of the database on ${ebs}`, found.failure)];

  // An address that no instance has says nothing, because the server may be in a container.
  const server = found.value;
  if (server === undefined || server.id === instance || server.volumes.includes(ebs)) return [];

  throw new WrongVolume(
    `${ebs} is attached to ${instance}, but the database answers from ${serverAddress}, an address of ${server.id}`,
    `Set \`ebs\` to the volume that has its data folder. A failover changes it. If a container on ${instance} has that address too, grant the login \`pg_execute_server_program\`, so that the server can name its volume.`,
  );
}
