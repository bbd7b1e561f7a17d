/** This option and the following ones are shared by the commands that read a vault. */
export const VAULT_OPTION = [
  '--vault <url>',
  'use this vault instead of the config’s: a path, file:///… or s3://bucket/prefix',
] as const;

export const PUBLIC_KEY_OPTION = [
  '--public-key <file...>',
  'PEM file or fingerprint of each trusted signing key; default: those under `signing` in the config',
] as const;

export const IDENTITY_OPTION = [
  '--identity <file>',
  'age identity file to decrypt with, or `kms` for data encrypted by AWS KMS',
] as const;
