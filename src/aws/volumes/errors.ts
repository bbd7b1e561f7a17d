import { LedgerholdError } from '../../core/errors.ts';
import { printable } from '../../core/printable.ts';
import { defineCaptureFailure } from '../../core/sets/receipts.ts';

export const Ec2Refused = defineCaptureFailure('Ec2Refused', 'external', (what: string, why: string) => [
  `EC2 refused ${what}: ${why}`,
  'Check the id and the Region, and that the user of `ledgerhold` has the permissions in docs/volumes.md.',
]);

export const Ec2Unavailable = defineCaptureFailure('Ec2Unavailable', 'external', (what: string, why: string) => [
  `EC2 did not answer the request ${what}: ${why}`,
  'Check the network and the credentials, and run it again.',
]);

export const BootVolume = defineCaptureFailure('BootVolume', 'refused', (volume: string, instance: string) => [
  `${instance} boots from ${volume}: after a restore it would start the node before its databases are proved`,
  'Move the data to a volume of its own, or remove `volume` from the config to get dumps.',
]);

/** After a restore, the config may still name the old volume. Its snapshots would have old data under new positions. */
export const VolumeDetached = defineCaptureFailure('VolumeDetached', 'refused', (volume: string) => [
  `${volume} is attached to no instance, so that no database can be on it`,
  'If the data is on another volume since a restore, write its id into the config.',
]);

/** Also a snapshot that was deleted before it was complete counts until AWS has ended it. */
export const VolumeBusy = defineCaptureFailure('VolumeBusy', 'external', (volume: string) => [
  `${volume} has as many unfinished snapshots as AWS allows for one volume`,
  'Wait until they are complete: `aws ec2 describe-snapshots` shows them. See whether something else takes snapshots of it.',
]);

export const EbsSnapshotsFull = defineCaptureFailure(
  'EbsSnapshotsFull',
  'external',
  (volume: string, region: string) => [
    `no snapshot of ${volume}: ${region} has as many snapshots as AWS allows this account`,
    'Delete old ones, keep fewer sets, or ask AWS for a higher quota.',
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

/** EC2 asks to call again later, and has done nothing. */
const THROTTLED = ['RequestLimitExceeded', 'Throttling', 'ThrottlingException', 'RequestThrottled'];
/** AWS allows one request for a snapshot of a volume in 15 seconds. */
const TOO_SOON = 'SnapshotCreationPerVolumeRateExceeded';
const TOO_MANY = ['SnapshotLimitExceeded', 'PendingSnapshotLimitExceeded', 'ResourceLimitExceeded'];

const codeOf = (error: unknown): string => (error instanceof Error ? error.name : '');

export const isTooSoon = (error: unknown): boolean => [...THROTTLED, TOO_SOON].includes(codeOf(error));

export const isGone = (error: unknown): boolean => codeOf(error) === 'InvalidSnapshot.NotFound';

/** An AMI needs the snapshot. */
export const isInUse = (error: unknown): boolean => codeOf(error) === 'InvalidSnapshot.InUse';

/** Calls EC2 about `what`. Rejects with one of the errors above. */
export async function callEc2<Output>(what: string, call: () => Promise<Output>): Promise<Output> {
  try {
    return await call();
  } catch (error) {
    throw told(error, what);
  }
}

/** An error of EC2 as one of ours. `about`: the volume of which a snapshot was wanted. */
export function told(
  error: unknown,
  what: string,
  about?: { readonly volume: string; readonly region: string },
): unknown {
  // An error of ours, such as one about credentials, already says why.
  if (!(error instanceof Error) || error instanceof LedgerholdError) return error;
  const code = codeOf(error);
  if (about !== undefined && code === 'ConcurrentSnapshotLimitExceeded') return new VolumeBusy(about.volume);
  if (about !== undefined && TOO_MANY.includes(code)) return new EbsSnapshotsFull(about.volume, about.region);
  const status = '$metadata' in error ? (error.$metadata as { httpStatusCode?: number }).httpStatusCode : undefined;
  // A refusal may end with a text of many lines that only AWS can read.
  const [said = ''] = error.message.split(/\.? ?Encoded authorization failure message/);
  const why = printable(said === '' ? code : `${said} (${code})`);
  const isPassing = status === undefined || status >= 500 || isTooSoon(error);
  return new (isPassing ? Ec2Unavailable : Ec2Refused)(what, why);
}
