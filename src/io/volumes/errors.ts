import { defineError } from '#core/errors.ts';
import { defineCaptureFailure } from '#core/sets/receipts.ts';

export const KubectlFailed = defineCaptureFailure('KubectlFailed', 'external', (call: string, why: string) => [
  `\`${call}\` failed: ${why}`,
  'Run it by hand as this user, with the same KUBECONFIG.',
]);

export const CannotSnapshot = defineCaptureFailure(
  'CannotSnapshot',
  'external',
  (claim: string, why: string, remedy: string) => [`no snapshot of ${claim} was taken: ${why}`, remedy],
);

export const ClaimNotReplaced = defineError(
  'ClaimNotReplaced',
  'refused',
  (claim: string, why: string, remedy: string) => [`the claim ${claim} was not replaced: ${why}`, remedy],
);

export const VolumeNotReady = defineCaptureFailure(
  'VolumeNotReady',
  'external',
  (name: string, seconds: number, why: string) => [
    `the volume snapshot ${name} was not ready after ${seconds} s: ${why}`,
    'Look at the events of the snapshot controller and of the storage driver; or allow more time with `readyWithin`.',
  ],
);

/** The storage did not take the snapshot in time. The writers are paused until it has, so the wait is limited. */
export const VolumeNotCut = defineCaptureFailure(
  'VolumeNotCut',
  'external',
  (name: string, seconds: number, why: string) => [
    `the storage did not confirm within ${seconds} s that it has taken the volume snapshot ${name}: ${why}`,
    'Look at the events of the snapshot controller. If this storage is always so slow, remove `volume` from the config to get dumps.',
  ],
);

export const VolumeNotWhole = defineCaptureFailure('VolumeNotWhole', 'refused', (component: string, why: string) => [
  `a snapshot of the volume of ${component} would not be complete: ${why}`,
  'Change that, or remove `volume` from the config: then the database is dumped.',
]);

/** Its snapshots would pair other data with the database's positions. */
export const WrongVolume = defineCaptureFailure('WrongVolume', 'refused');
