import {
  CreateSnapshotCommand,
  CreateSnapshotsCommand,
  DeleteSnapshotCommand,
  DescribeSnapshotsCommand,
  type SnapshotInfo,
} from '@aws-sdk/client-ec2';
import { dropFailure } from '#core/errors.ts';
import { VOLUME_KEY } from '#core/rotation/node-keys.ts';
import {
  type PendingSnapshot,
  VOLUME_FACT,
  type VolumeAttempt,
  type VolumeSnapshotContext,
} from '#core/sets/volumes.ts';
import { EBS_FACT, EBS_VOLUME, type EbsFile, type EbsVolume } from '#core/sets/volumes-ebs.ts';
import { TAG } from '#core/snapshots/snapshots.ts';
import { translateAwsError } from '../clients/translate-error.ts';
import type { Ec2Deps } from './deps.ts';
import { fetchAttachedVolumes, listInstanceVolumes } from './describe.ts';
import {
  buildEc2Rules,
  callEc2,
  EbsSnapshotFailed,
  EbsSnapshotLate,
  Ec2Refused,
  Ec2Unavailable,
  isEc2Throttled,
  isSnapshotInUse,
  isSnapshotNotFound,
} from './errors.ts';

/** A volume of the config, and how long its snapshot may take. */
export interface ConfiguredVolume {
  readonly ebs: string;
  readonly readyWithin: number;
}

/** How often a rate-limited request is tried while the writers are paused: 5 minutes in total. */
const MAX_ATTEMPTS = 20;
/** AWS requires this interval between two snapshots of the same volume. */
const PAUSE_SECONDS = 15;
const POLL_INTERVAL_SECONDS = 10;
/** The maximum length of `ExcludeDataVolumeIds` in `CreateSnapshots`. */
const MAX_EXCLUDED_VOLUMES = 40;

/**
 * Starts a snapshot of each volume, and returns them by volume id. Volumes of one instance are captured at the same
 * point in time. Resolves once the volumes may be written to again. Rejects like `callEc2`.
 */
export async function startEbsSnapshots(
  configuredVolumes: readonly ConfiguredVolume[],
  deps: Ec2Deps,
  { attempt, signal, onBegun }: Pick<VolumeSnapshotContext, 'attempt' | 'signal' | 'onBegun'>,
): Promise<ReadonlyMap<string, PendingSnapshot>> {
  const readyWithin = new Map(configuredVolumes.map((each) => [each.ebs, each.readyWithin]));
  const volumes = await fetchAttachedVolumes([...readyWithin.keys()], deps);
  const begun = new Map<string, PendingSnapshot>();
  for (const [instance, group] of Map.groupBy(volumes.values(), (volume) => volume.instance)) {
    for (const { VolumeId = '', SnapshotId = '' } of await requestSnapshots(instance, group, deps, attempt, signal)) {
      const volume = volumes.get(VolumeId);
      const within = readyWithin.get(VolumeId);
      if (volume === undefined || within === undefined) {
        // This volume was attached to the instance after we listed its volumes, so its snapshot is unwanted.
        await removeEbsSnapshot(SnapshotId, deps);
        continue;
      }
      const snapshot = createPendingSnapshot(SnapshotId, volume, within, deps, signal);
      onBegun(snapshot);
      begun.set(VolumeId, snapshot);
    }
  }
  const missing = [...readyWithin.keys()].filter((id) => !begun.has(id));
  if (missing.length > 0)
    throw new Ec2Refused(`to take a snapshot of ${missing.join(', ')}`, 'its answer does not have them');
  return begun;
}

/** Asks for snapshots of volumes on one instance, in one call if there are several. */
async function requestSnapshots(
  instance: string,
  volumes: readonly EbsVolume[],
  deps: Ec2Deps,
  attempt: VolumeAttempt,
  signal: AbortSignal,
): Promise<readonly SnapshotInfo[]> {
  const ids = volumes.map(({ id }) => id);
  const others =
    ids.length === 1 ? [] : (await listInstanceVolumes(instance, deps)).data.filter((id) => !ids.includes(id));
  if (ids.length === 1 || others.length > MAX_EXCLUDED_VOLUMES) {
    const all: SnapshotInfo[] = [];
    for (const VolumeId of ids) {
      const buildCommand = () => new CreateSnapshotCommand({ VolumeId, ...buildSnapshotLabels(attempt) });
      all.push(await withRateLimitRetry([VolumeId], deps, signal, () => deps.ec2WithoutRetries.send(buildCommand())));
    }
    return all;
  }
  const InstanceSpecification = {
    InstanceId: instance,
    ExcludeBootVolume: true,
    ...(others.length > 0 && { ExcludeDataVolumeIds: others }),
  };
  const buildCommand = () => new CreateSnapshotsCommand({ InstanceSpecification, ...buildSnapshotLabels(attempt) });
  const { Snapshots = [] } = await withRateLimitRetry(ids, deps, signal, () =>
    deps.ec2WithoutRetries.send(buildCommand()),
  );
  return Snapshots;
}

/** Builds a snapshot's description, and the tags by which retention finds it. */
const buildSnapshotLabels = ({ network, node, slot, fence }: VolumeAttempt) => ({
  Description: `Ledgerhold: ${network}, ${node}, slot ${slot}`,
  TagSpecifications: [
    {
      ResourceType: 'snapshot' as const,
      Tags: [
        { Key: TAG.network, Value: network },
        { Key: TAG.node, Value: node },
        { Key: TAG.slot, Value: slot },
        { Key: TAG.fence, Value: String(fence) },
      ],
    },
  ],
});

/** Retries a snapshot request only after a rate-limit error, where AWS is known to have created nothing. */
async function withRateLimitRetry<Output>(
  volumeIds: readonly string[],
  { region, pause }: Ec2Deps,
  signal: AbortSignal,
  request: () => Promise<Output>,
): Promise<Output> {
  const volume = volumeIds.length === 1 ? volumeIds.join() : `one of ${volumeIds.join(', ')}`;
  for (let tries = 1; ; tries += 1) {
    signal.throwIfAborted();
    try {
      return await request();
    } catch (error) {
      if (!isEc2Throttled(error) || tries === MAX_ATTEMPTS)
        throw translateAwsError(error, buildEc2Rules(`to take a snapshot of ${volume}`, { volume, region }));
    }
    await pause(PAUSE_SECONDS, signal);
  }
}

function createPendingSnapshot(
  snapshotId: string,
  volume: EbsVolume,
  timeoutSeconds: number,
  deps: Ec2Deps,
  signal: AbortSignal,
): PendingSnapshot {
  const id = `${volume.region}/${snapshotId}`;
  const waitUntilCompleted = async (report?: (line: string) => void): Promise<void> => {
    // Use a filter: a lookup by id fails for the few seconds in which EC2 does not know a new snapshot yet.
    const buildCommand = () =>
      new DescribeSnapshotsCommand({ Filters: [{ Name: 'snapshot-id', Values: [snapshotId] }] });
    let state = 'EC2 has not shown it yet';
    for (let waited = 0; ; waited += POLL_INTERVAL_SECONDS) {
      signal.throwIfAborted();
      const found = await callEc2(`to describe ${snapshotId}`, () => deps.ec2.send(buildCommand())).catch(
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the next round asks again
        dropFailure(Ec2Unavailable),
      );
      const [{ State, StateMessage = '', Progress = '' } = {}] = found?.Snapshots ?? [];
      if (State === 'completed') return;
      if (State === 'error') throw new EbsSnapshotFailed(snapshotId, volume.id, StateMessage || 'AWS does not say why');
      if (State !== undefined) {
        state = [State, Progress].filter((part) => part !== '').join(', ');
        report?.(`snapshot of ${volume.id}: ${state}`);
      }
      if (waited >= timeoutSeconds) throw new EbsSnapshotLate(snapshotId, volume.id, timeoutSeconds, state);
      await deps.pause(POLL_INTERVAL_SECONDS, signal);
    }
  };
  return {
    id,
    content: EBS_VOLUME,
    waitUntilReady: async (reading, report) => {
      await waitUntilCompleted(report);
      const file: EbsFile = {
        format: 'ledgerhold/ebs-volume/1',
        snapshot: snapshotId,
        volume,
        ...(reading && { reading }),
      };
      return {
        bytes: Buffer.from(`${JSON.stringify(file, undefined, 2)}\n`),
        notes: {
          [VOLUME_FACT]: id,
          [EBS_FACT]: JSON.stringify(volume),
          ...(volume.key !== undefined && { [VOLUME_KEY]: volume.key }),
        },
      };
    },
    remove: () => removeEbsSnapshot(snapshotId, deps),
  };
}

/** Idempotent. Returns `busy` if an AMI uses the snapshot. */
export async function removeEbsSnapshot(id: string, { ec2 }: Pick<Ec2Deps, 'ec2'>): Promise<'busy' | undefined> {
  try {
    await ec2.send(new DeleteSnapshotCommand({ SnapshotId: id }));
    return undefined;
  } catch (error) {
    if (isSnapshotNotFound(error)) return undefined;
    if (isSnapshotInUse(error)) return 'busy';
    throw translateAwsError(error, buildEc2Rules(`to delete ${id}`));
  }
}
