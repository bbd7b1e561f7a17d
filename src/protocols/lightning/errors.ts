import { defineError } from '#core/errors.ts';

export const LightningSilent = defineError(
  'LightningSilent',
  'external',
  (socket: string, why: string, options?: ErrorOptions) => [
    `lightningd does not answer at ${socket}: ${why}`,
    'Start the node, and run this on its machine as its user. `folder` in the config must be the node’s network folder, such as .lightning/bitcoin.',
    options,
  ],
);

export const LightningRefuses = defineError('LightningRefuses', 'external', (method: string, why: string) => [
  `lightningd refuses ${method}: ${why}`,
  'Look at the log of lightningd, then run this again.',
]);

/** The message must never include the contents of the secret file. */
export const HsmSecretUnusable = defineError('HsmSecretUnusable', 'violation', (path: string, why: string) => [
  `${path} cannot be used: ${why}; nothing was stored`,
  'Check `folder` in the config. If the node runs, do not stop it: it still has the secret. Move its funds first.',
]);

export const HsmSecretOfOtherNode = defineError(
  'HsmSecretOfOtherNode',
  'violation',
  (path: string, owner: string, node: string) => [
    `${path} belongs to the node ${owner}, but ${node} is running; nothing was stored`,
    'Do not stop the node: find its own hsm_secret first. `folder` in the config must be the node’s network folder, such as .lightning/bitcoin.',
  ],
);

export const RecoveryUnreadable = defineError('RecoveryUnreadable', 'external', (path: string, why: string) => [
  `${path} cannot be backed up: ${why}`,
  'Check that the plugin `chanbackup` runs (`lightning-cli plugin list`): it writes the file when a channel opens.',
]);
