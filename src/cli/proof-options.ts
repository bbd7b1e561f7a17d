/** Options of verbs that read or prove what lies in a vault. */
export const VAULT_OPTION = ['--vault <url>', 'a path, file:///… or s3://bucket/prefix, instead of a config'] as const;

export const PUBLIC_KEY_OPTION = [
  '--public-key <file...>',
  'PEM or fingerprint of each key that signed, from outside the vault; default: those of the config’s `signing`',
] as const;

export const IDENTITY_OPTION = [
  '--identity <file>',
  'age identity that opens what is encrypted; `kms` for what AWS KMS encrypted',
] as const;
