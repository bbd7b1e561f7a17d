import { defineError } from '#core/errors.ts';

/** The write is permanently rejected: neither this target nor an equivalent one may ever accept it. */
export const WriteRefused = defineError('WriteRefused', 'refused');
export type WriteRefused = InstanceType<typeof WriteRefused>;

/** The target is unreachable or full. The same write may be accepted later. */
export const TargetAway = defineError('TargetAway', 'external');
export type TargetAway = InstanceType<typeof TargetAway>;

/** Another server answered, or the pin is wrong. The plugin keeps retrying, so its settings can be corrected live. */
export const OtherReplica = defineError('OtherReplica', 'external', (address: string) => [
  `the replica at ${address} has a key that does not match the pin in this node’s settings`,
  'Compare the pin with the one that the replica prints when it starts, and run `ledgerhold lightning setup --replica HOST:PORT=PIN`.',
]);

/** A frame or a write has a length that cannot be right. */
export const BadLength = defineError('BadLength', 'external', (what: string) => [
  what,
  'Check that the address is that of a replica, and that the plugin and the replica are of one version.',
]);
