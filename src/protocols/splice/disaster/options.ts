import type { LedgerCommandOption } from '../../ledger-command.ts';

/** The machine used for a recovery may not have the signing key that the config names. */
export const PUBLIC_KEY: LedgerCommandOption = {
  flags: '--public-key <file...>',
  about: 'PEM file or fingerprint of each trusted signing key; default: those under `signing` in the config',
};
