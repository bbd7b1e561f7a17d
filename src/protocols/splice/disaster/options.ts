import type { LedgerCommandOption } from '../../ledger-command.ts';

/** The machine used for a recovery may not have the signing key that the config names. */
export const PUBLIC_KEY: LedgerCommandOption = {
  flags: '--public-key <file...>',
  about: 'PEM or fingerprint of each key that signed; default: those of the config’s `signing`',
};
