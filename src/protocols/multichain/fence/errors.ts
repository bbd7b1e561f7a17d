import { defineError } from '#core/errors.ts';
import { formatCount } from '#core/text/format-count.ts';

export const StandbyMissing = defineError('StandbyMissing', 'usage', (node: string) => [
  `the config names no standby of ${node}`,
  'Add `standby`, with its `rpc` and `auth`, to this node in the config.',
]);

/** The standby node is not paused. The advice in `first`, which may be empty, precedes the remedy of pausing it. */
export const StandbyActive = defineError(
  'StandbyActive',
  'refused',
  (standby: string, chain: string, first: string) => [
    `${standby} is not paused: with the same keys, both nodes could spend the same assets; nothing was copied`,
    `${first}Run \`multichain-cli ${chain} pause mining\` there, write paused=4 and autocombinemaxinputs=0 into its multichain.conf, and send nothing with it. Then run this again.`,
  ],
);

export const StandbyFrozen = defineError('StandbyFrozen', 'refused', (standby: string, chain: string) => [
  `${standby} accepts no blocks, because \`incoming\` is paused: after a takeover it would mine from an old block; nothing was copied`,
  `Write paused=4 and autocombinemaxinputs=0 into its multichain.conf, and restart it without -paused=6; or run \`multichain-cli ${chain} resume incoming\` there. Then run this again.`,
]);

export const StandbyOutOfStep = defineError('StandbyOutOfStep', 'refused', (comparison: string, remedy: string) => [
  `${comparison}: it must not take over, and gets no more keys`,
  `${remedy} Then run this again.`,
]);

export const StandbyBehind = defineError('StandbyBehind', 'external', (standby: string, missing: readonly string[]) => [
  `${standby} still lacks ${formatCount(missing.length, 'address', 'addresses')}, such as ${missing[0]}: the wallet changes faster than it is copied`,
  'Run this again when fewer addresses are created.',
]);
