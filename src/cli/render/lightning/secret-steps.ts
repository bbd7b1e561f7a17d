import { join } from 'node:path';
import { quoteShellArg } from '../../../core/shell-quote.ts';
import type { SecretStatus } from '../../../features/lightning/commands/secret.ts';

/** Writes a component of the newest set into the folder of the node's network. It needs no config, which a new machine lacks. */
export const formatRestoreFile = (component: string, folder: string, name: string): string =>
  `ledgerhold restore --only ${component} --to ${quoteShellArg(join(folder, name))} --vault URL --public-key public-key.pem --identity identity.txt`;

/** What to do until the folder has the node's own secret. Undefined if it has it. */
export function formatSecretStep(secret: SecretStatus, folder: string): string | undefined {
  const restore = `\`${formatRestoreFile('hsm-secret', folder, 'hsm_secret')}\``;
  switch (secret.kind) {
    case 'matches':
      return undefined;
    case 'missing':
      return `${join(folder, 'hsm_secret')} is missing, and lightningd would make a new one. Get the node’s own: ${restore}`;
    case 'wrong':
      return `${secret.why}. Move it to another folder, and keep it. Then get the node’s own: ${restore}`;
    case 'unchecked':
      return `See that lightningd has the node’s own secret: ${secret.why}. To get it: ${restore}`;
  }
}
