import type { LedgerCommandOption } from '#protocols/contracts/ledger-command.ts';

/** Option to name the trusted keys directly, because the recovery machine may lack the config's signing key. */
export const PUBLIC_KEY: LedgerCommandOption = {
  flags: '--public-key <file...>',
  about: 'PEM file or fingerprint of each trusted signing key; default: those under `signing` in the config',
};
