import { defineError } from '../../core/errors.ts';

/** The write must never be taken, by this target or another one like it. */
export const WriteRefused = defineError('WriteRefused', 'refused');
export type WriteRefused = InstanceType<typeof WriteRefused>;

/** The target does not answer, or has no room. The same write may be taken later. */
export const TargetAway = defineError('TargetAway', 'external');
export type TargetAway = InstanceType<typeof TargetAway>;

/** Somebody else answers, or the settings are wrong. The plugin waits all the same: its settings can be mended meanwhile. */
export const OtherReplica = defineError('OtherReplica', 'external', (address: string) => [
  `the replica at ${address} has another key than the one in the settings`,
  'Compare the pin with the one that the replica prints when it starts, and run `ledgerhold lightning setup --replica HOST:PORT=PIN`.',
]);
