import { formatLightningdArgs } from '../../../features/lightning/commands/node.ts';
import type { SecretStatus } from '../../../features/lightning/commands/secret.ts';
import type { Restored } from '../../../features/lightning/restore/restore.ts';
import { formatSecretStep } from './secret-steps.ts';

export interface RestoredNode {
  readonly node: string;
  readonly nodeId: string | undefined;
  /** Of its network. */
  readonly folder: string;
  readonly file: string;
  readonly secret: SecretStatus;
  /** The arguments of lightningd. */
  readonly args: readonly string[];
}

const UNKNOWN_END =
  'The replica cannot know how the old node ended: it reported no clean stop. If its plugin was killed, lightningd may have gone on for up to 30 s, and then this is an old state. If the old disk can be read, use its database instead, with its -journal file if it has one.';

/** Also after a clean stop: the replica's disk may have been set back to one. */
const HEAR_PEERS =
  'Hear every peer before any close: wait until `lightning-cli listpeerchannels` shows `"reestablished": true` for the channel. If it shows `"lost_state": true`, or the peer stays away, never close that channel yourself: ask the peer’s operator to close it.';

export function formatRestored(
  { node, nodeId, folder, file, secret, args }: RestoredNode,
  { version, sha256, isStopped }: Restored,
): Record<'text' | 'warnings' | 'steps', string[]> {
  const argv = formatLightningdArgs(args);
  const secretStep = formatSecretStep(secret, folder);
  const warnings = isStopped ? [] : [UNKNOWN_END];
  const steps = [
    'Did the old node ever run without the plugin after this version? Then this is an old state: do not start it.',
    'See that the old node never starts again. The replica refuses its changes from now on.',
    ...(secretStep === undefined ? [] : [`${secretStep}.`]),
    `Add the line \`important-plugin=\` to the config, as \`ledgerhold lightning setup${argv}\` prints it, and run \`ledgerhold lightning check${argv}\`.`,
    'Only if it says that lightningd can start, start it. Its next change goes to the replica again.',
    HEAR_PEERS,
  ];
  const text = [
    `${file} is the newest database of ${node}: version ${version}${isStopped ? '' : ', as far as the replica knows'}`,
    `  SHA-256 ${sha256}`,
    ...(nodeId === undefined ? [] : [`  node id ${nodeId}`]),
    ...warnings,
    'What to do now:',
    ...steps.map((step, at) => `  ${at + 1}. ${step}`),
  ];
  return { text, warnings, steps };
}
