import { RESCAN_STEP } from '../../../protocols/lightning/recovery.ts';
import { formatLightningdArgsSuffix } from './local-node.ts';
import { formatRestoreCommand, formatSecretRecoveryInstruction, type SecretStatus } from './secret.ts';

/** The runbook for a lost newest state: the peers close the channels. `folder` is the new node's network folder. */
export function listChannelClosingInstructions(
  node: string,
  why: string,
  folder: string,
  lightningdArgs: readonly string[],
): string[] {
  const formatIndentedRestoreCommand = (component: string, fileName: string) =>
    `       ${formatRestoreCommand(component, folder, fileName)}`;
  return [
    `The channels of ${node} cannot be restored: ${why}.`,
    'An older database would lose their funds, so nothing was restored. Their peers can still close them:',
    '  1. Make sure that the old node never starts again. If its disk can be read, stop here: its own database is the newest.',
    `     Move it here, with its -journal file if it has one, and with hsm_secret. Then run \`ledgerhold lightning snapshot${formatLightningdArgsSuffix(lightningdArgs)}\`.`,
    '     If that says that the node was restored on another machine, move its ledgerhold-lightning.json here, too.',
    '  2. Get the secret and the recovery file from the newest backup, into a folder without any database. Move files of these names away first:',
    formatIndentedRestoreCommand('hsm-secret', 'hsm_secret'),
    formatIndentedRestoreCommand('emergency-recover', 'emergency.recover'),
    '  3. Start lightningd without the line `important-plugin=`, and run `lightning-cli emergencyrecover`.',
    `  4. ${RESCAN_STEP}`,
    '  5. Ask the operator of each peer to close the channel: a peer may leave it open otherwise.',
    '  6. Keep the node running until every channel is closed, and `lightning-cli listfunds` shows the funds.',
    'What this means for the funds:',
    '  - When a peer closes its channel, your part of it arrives on chain, less the fees.',
    '  - A peer that never closes keeps your part locked.',
    '  - Payments in flight may be lost, and a dishonest peer may take funds by closing with an old state.',
    '  - Invoices and the list of payments are gone: use your own records, or `lightning records` if you ran `lightning ship`.',
  ];
}

export const UNCLEAN_STOP_WARNING =
  'The replica cannot know how the old node ended: it reported no clean stop. If its plugin was killed, lightningd may have continued for up to 30 s, and then this is an old state. If the old disk can be read, use its database instead, with its -journal file if it has one.';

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
    `Add the line \`important-plugin=\` to the config, as \`ledgerhold lightning setup${argv}\` prints it, and run \`ledgerhold lightning check${argv}\`.`,
    'Only if it says that lightningd can start, start it. Its next change goes to the replica again.',
    WAIT_FOR_PEERS_STEP,
  ];
}
