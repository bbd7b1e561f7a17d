import { formatLightningdArgsSuffix } from './local-node.ts';
import { formatSecretRecoveryInstruction, type SecretStatus } from './secret.ts';

/** For a lost newest state. `restore run` has the steps. */
export const explainLostChannels = (node: string, why: string, lightningdArgs: readonly string[]): string[] => [
  `The channels of ${node} cannot be restored: ${why}.`,
  'An older database would lose their funds, so nothing was restored. Make sure that the old node never starts again.',
  `If its disk can be read, move its whole network folder here, and run \`ledgerhold lightning snapshot${formatLightningdArgsSuffix(lightningdArgs)}\`.`,
  'Otherwise only the peers can close the channels. Run the `init` of your recovery page, and then this, which leads through emergencyrecover and the rescan:',
  '  ledgerhold restore run --accept close-channels --identity identity.txt',
];

export const UNCLEAN_STOP_WARNING =
  'The replica cannot know how the old node ended: it reported no clean stop. If the old disk can be read, use its database instead, with its -journal file if it has one.';

/** An instruction shown even after a clean stop: the replica's disk may have been rolled back to an earlier stop. */
export const WAIT_FOR_PEERS_STEP =
  'Hear from every peer before you close any channel: wait until `lightning-cli listpeerchannels` shows `"reestablished": true` for the channel. If it shows `"lost_state": true`, or the peer does not answer, never close that channel yourself: ask the peer’s operator to close it.';

/** The steps between a restore of the database and the start of lightningd. */
export function listStepsAfterRestore(
  secret: SecretStatus,
  folder: string,
  lightningdArgs: readonly string[],
): string[] {
  const argv = formatLightningdArgsSuffix(lightningdArgs);
  const secretStep = formatSecretRecoveryInstruction(secret, folder);
  return [
    'Did the old node ever run without the plugin after this version? Then this is an old state: do not start it.',
    'Make sure that the old node never starts again. The replica refuses its changes from now on.',
    ...(secretStep === undefined ? [] : [`${secretStep}.`]),
    `Add the plugin’s lines to the config, as \`ledgerhold lightning setup${argv}\` prints them, and run \`ledgerhold lightning check${argv}\`.`,
    'Only if it says that lightningd can start, start it. It needs a synchronized bitcoind, which can take days on a new machine. Its next change goes to the replica again.',
    WAIT_FOR_PEERS_STEP,
  ];
}
