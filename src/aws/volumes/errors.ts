import { defineCaptureFailure } from '#core/sets/receipts.ts';
import { callAws, type ErrorRules, getAwsErrorCode, isThrottled } from '../clients/translate-error.ts';

export const Ec2Refused = defineCaptureFailure('Ec2Refused', 'external', (what: string, why: string) => [
  `EC2 refused ${what}: ${why}`,
  'Check the id and the Region, and that the user of `ledgerhold` has the permissions in docs/volumes.md.',
]);

export const Ec2Unavailable = defineCaptureFailure('Ec2Unavailable', 'external', (what: string, why: string) => [
  `EC2 did not answer the request ${what}: ${why}`,
  'Check the network and the credentials, and run it again.',
]);

export const BootVolume = defineCaptureFailure('BootVolume', 'refused', (volume: string, instance: string) => [
  `${instance} boots from ${volume}: after a restore it would start the node before its databases are verified`,
  'Move the data to a volume of its own, or remove `volume` from the config to get dumps.',
]);

/** After a restore, the config may still name the old volume. Its snapshots would pair old data with new positions. */
export const VolumeDetached = defineCaptureFailure('VolumeDetached', 'refused', (volume: string) => [
  `${volume} is attached to no instance, so that no database can be on it`,
  'If the data is on another volume since a restore, write its id into the config.',
]);

/** A snapshot that was deleted while pending still counts toward the limit until AWS has finished it. */
export const VolumeBusy = defineCaptureFailure('VolumeBusy', 'external', (volume: string) => [
  `${volume} has as many unfinished snapshots as AWS allows for one volume`,
  'Wait until they are complete: `aws ec2 describe-snapshots` shows them. See whether something else takes snapshots of it.',
]);

export const EbsSnapshotsFull = defineCaptureFailure(
  'EbsSnapshotsFull',
  'external',
  (volume: string, region: string) => [
    `no snapshot of ${volume}: ${region} has as many snapshots as AWS allows this account`,
    'Delete old ones, keep fewer backups, or ask AWS for a higher quota.',
  ],
);

export const EbsSnapshotFailed = defineCaptureFailure(
  'EbsSnapshotFailed',
  'external',
  (snapshot: string, volume: string, why: string) => [
    `the snapshot ${snapshot} of ${volume} has failed: ${why}`,
    'Look at the volume and its KMS key in the console of EC2, then run it again.',
  ],
);

export const EbsSnapshotLate = defineCaptureFailure(
  'EbsSnapshotLate',
  'external',
  (snapshot: string, volume: string, seconds: number, state: string) => [
    `the snapshot ${snapshot} of ${volume} was not complete after ${seconds} s: ${state}`,
    'Allow more time with `readyWithin`. The first snapshot of a volume takes the longest.',
  ],
);

/** AWS allows one request for a snapshot of a volume in 15 seconds. */
const PER_VOLUME_RATE_CODE = 'SnapshotCreationPerVolumeRateExceeded';
const QUOTA_CODES = ['SnapshotLimitExceeded', 'PendingSnapshotLimitExceeded', 'ResourceLimitExceeded'];

export const isEc2Throttled = (error: unknown): boolean =>
  isThrottled(error) || getAwsErrorCode(error) === PER_VOLUME_RATE_CODE;

export const isSnapshotNotFound = (error: unknown): boolean => getAwsErrorCode(error) === 'InvalidSnapshot.NotFound';

/** The snapshot cannot be deleted because an AMI uses it. */
export const isSnapshotInUse = (error: unknown): boolean => getAwsErrorCode(error) === 'InvalidSnapshot.InUse';

/** `snapshotSource`: the volume and its Region, if the call has requested a snapshot. */
export const buildEc2Rules = (
  actionDescription: string,
  snapshotSource?: { readonly volume: string; readonly region: string },
): ErrorRules => ({
  toError: ({ code, isTransient, reason }) => {
    if (snapshotSource !== undefined && code === 'ConcurrentSnapshotLimitExceeded')
      return new VolumeBusy(snapshotSource.volume);
    if (snapshotSource !== undefined && QUOTA_CODES.includes(code))
      return new EbsSnapshotsFull(snapshotSource.volume, snapshotSource.region);

    return new (isTransient || code === PER_VOLUME_RATE_CODE ? Ec2Unavailable : Ec2Refused)(actionDescription, reason);
  },
});

/** Calls EC2. The message of an error quotes the description of the action. */
export const callEc2 = <Output>(actionDescription: string, call: () => Promise<Output>): Promise<Output> =>
  callAws(buildEc2Rules(actionDescription), call);
