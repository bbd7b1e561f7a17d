import {
  CreateSnapshotCommand,
  CreateSnapshotsCommand,
  DeleteSnapshotCommand,
  DescribeSnapshotsCommand,
  type SnapshotInfo,
} from '@aws-sdk/client-ec2';
import { VOLUME_KEY } from '../../core/rotation/node-keys.ts';
import { type BegunSnapshot, type Cutting, VOLUME_FACT, type VolumeAttempt } from '../../core/sets/volumes.ts';
import { EBS_FACT, EBS_VOLUME, type EbsFile, type EbsVolume } from '../../core/sets/volumes-ebs.ts';
import { TAG } from '../../core/snapshots/snapshots.ts';
import { volumesNamed, volumesOn } from './describe.ts';
import {
  callEc2,
  EbsSnapshotFailed,
  EbsSnapshotLate,
  Ec2Refused,
  Ec2Unavailable,
  isGone,
  isInUse,
  isTooSoon,
  told,
} from './errors.ts';
import type { Ec2Reach } from './reach.ts';

/** A volume of the config, and how long its snapshot may take. */
export interface WantedVolume {
  readonly ebs: string;
  readonly readyWithin: number;
}

/** How often a refused request is repeated while the writers stand still: for 5 minutes. */
const TRIES = 20;
/** AWS wants as much between two snapshots of a volume. */
const PAUSE_SECONDS = 15;
const LOOK_SECONDS = 10;
/** `CreateSnapshots` takes a list of at most so many volumes to leave out. */
const MOST_LEFT_OUT = 40;

/**
 * Takes a snapshot of each volume, by its id. Those of one instance have the same moment. Resolves when the volumes may change
 * again. Rejects with one of the errors of `callEc2`.
 */
export async function cutEbs(
  wanted: readonly WantedVolume[],
  reach: Ec2Reach,
  { attempt, signal, onBegun }: Pick<Cutting, 'attempt' | 'signal' | 'onBegun'>,
): Promise<ReadonlyMap<string, BegunSnapshot>> {
  const readyWithin = new Map(wanted.map((each) => [each.ebs, each.readyWithin]));
  const volumes = await volumesNamed([...readyWithin.keys()], reach);
  const begun = new Map<string, BegunSnapshot>();
  for (const [instance, group] of Map.groupBy(volumes.values(), (volume) => volume.instance)) {
    for (const { VolumeId = '', SnapshotId = '' } of await requested(instance, group, reach, attempt, signal)) {
      const volume = volumes.get(VolumeId);
      const within = readyWithin.get(VolumeId);
      if (volume === undefined || within === undefined) {
        // Attached to the instance since we looked.
        await removeSnapshot(SnapshotId, reach);
        continue;
      }
      const snapshot = begunSnapshot(SnapshotId, volume, within, reach, signal);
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
async function requested(
  instance: string,
  volumes: readonly EbsVolume[],
  reach: Ec2Reach,
  attempt: VolumeAttempt,
  signal: AbortSignal,
): Promise<readonly SnapshotInfo[]> {
  const ids = volumes.map(({ id }) => id);
  const others = ids.length === 1 ? [] : (await volumesOn(instance, reach)).data.filter((id) => !ids.includes(id));
  if (ids.length === 1 || others.length > MOST_LEFT_OUT) {
    const all: SnapshotInfo[] = [];
    for (const VolumeId of ids) {
      const command = () => new CreateSnapshotCommand({ VolumeId, ...described(attempt) });
      all.push(await patiently([VolumeId], reach, signal, () => reach.once.send(command())));
    }
    return all;
  }
  const InstanceSpecification = {
    ...{ InstanceId: instance, ExcludeBootVolume: true },
    ...(others.length > 0 && { ExcludeDataVolumeIds: others }),
  };
  const command = () => new CreateSnapshotsCommand({ InstanceSpecification, ...described(attempt) });
  const { Snapshots = [] } = await patiently(ids, reach, signal, () => reach.once.send(command()));
  return Snapshots;
}

/** Tags, by which retention finds the snapshot, and a text for people. */
const described = ({ network, node, slot, fence }: VolumeAttempt) => ({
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

/** Repeats a request for snapshots only where AWS has done nothing, and asks to come again. */
async function patiently<Output>(
  ids: readonly string[],
  { region, pause }: Ec2Reach,
  signal: AbortSignal,
  request: () => Promise<Output>,
): Promise<Output> {
  const volume = ids.length === 1 ? ids.join() : `one of ${ids.join(', ')}`;
  for (let tries = 1; ; tries += 1) {
    signal.throwIfAborted();
    try {
      return await request();
    } catch (error) {
      if (!isTooSoon(error) || tries === TRIES)
        throw told(error, `to take a snapshot of ${volume}`, { volume, region });
    }
    await pause(PAUSE_SECONDS, signal);
  }
}

function begunSnapshot(
  snapshot: string,
  volume: EbsVolume,
  readyWithin: number,
  reach: Ec2Reach,
  signal: AbortSignal,
): BegunSnapshot {
  const id = `${volume.region}/${snapshot}`;
  return {
    ...{ id, content: EBS_VOLUME },
    ready: async (reading, tell) => {
      await untilComplete(snapshot, volume, readyWithin, reach, signal, tell);
      const file: EbsFile = { format: 'ledgerhold/ebs-volume/1', snapshot, volume, ...(reading && { reading }) };
      return {
        bytes: Buffer.from(`${JSON.stringify(file, undefined, 2)}\n`),
        notes: {
          [VOLUME_FACT]: id,
          [EBS_FACT]: JSON.stringify(volume),
          ...(volume.key !== undefined && { [VOLUME_KEY]: volume.key }),
        },
      };
    },
    remove: () => removeSnapshot(snapshot, reach),
  };
}

async function untilComplete(
  snapshot: string,
  { id }: EbsVolume,
  seconds: number,
  { ec2, pause }: Ec2Reach,
  signal: AbortSignal,
  tell: (line: string) => void = () => {},
): Promise<void> {
  // By a filter, because a new snapshot may be unknown to EC2 for some seconds.
  const command = () => new DescribeSnapshotsCommand({ Filters: [{ Name: 'snapshot-id', Values: [snapshot] }] });
  let state = 'EC2 has not shown it yet';
  for (let waited = 0; ; waited += LOOK_SECONDS) {
    signal.throwIfAborted();
    const found = await callEc2(`to describe ${snapshot}`, () => ec2.send(command())).catch((error: unknown) => {
      if (error instanceof Ec2Unavailable) return undefined;
      throw error;
    });
    const [{ State, StateMessage = '', Progress = '' } = {}] = found?.Snapshots ?? [];
    if (State === 'completed') return;
    if (State === 'error') throw new EbsSnapshotFailed(snapshot, id, StateMessage || 'AWS does not say why');
    if (State !== undefined) {
      state = [State, Progress].filter((part) => part !== '').join(', ');
      tell(`snapshot of ${id}: ${state}`);
    }
    if (waited >= seconds) throw new EbsSnapshotLate(snapshot, id, seconds, state);
    await pause(LOOK_SECONDS, signal);
  }
}

/** May be repeated. `busy`: an AMI needs it. */
export async function removeSnapshot(id: string, { ec2 }: Pick<Ec2Reach, 'ec2'>): Promise<'busy' | undefined> {
  try {
    await ec2.send(new DeleteSnapshotCommand({ SnapshotId: id }));
    return undefined;
  } catch (error) {
    if (isGone(error)) return undefined;
    if (isInUse(error)) return 'busy';
    throw told(error, `to delete ${id}`);
  }
}
