import type { VerbOption } from '../../ledger-verb.ts';

/** The machine of the night may not have the signing key that the config names. */
export const PUBLIC_KEY: VerbOption = {
  flags: '--public-key <file...>',
  about: 'PEM or fingerprint of each key that signed; default: those of the config’s `signing`',
};
