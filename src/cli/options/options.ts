import { InvalidArgumentError } from 'commander';

/** This option and the following ones are shared by the commands that read a vault. */
export const VAULT_OPTION = [
  '--vault <url>',
  'use this vault instead of the config’s: a path, s3://bucket/prefix, gs://… or azure://…',
] as const;

export const PUBLIC_KEY_OPTION = [
  '--public-key <file...>',
  'PEM file or fingerprint of each trusted signing key; default: those under `signing` in the config',
] as const;

export const IDENTITY_OPTION = [
  '--identity <file>',
  'age identity file to decrypt with, or `kms` for data encrypted by AWS KMS',
] as const;

export const NO_RECORD_OPTION = ['--no-record', 'do not record the result in the vault'] as const;

export const JOBS_OPTION = [
  '--jobs <number>',
  'how many tables and indexes to load at once on a PostgreSQL server; default: its cores plus one',
  parseJobs,
] as const;

function parseJobs(text: string): number {
  if (!/^[1-9]\d{0,2}$/.test(text)) throw new InvalidArgumentError('it must be a whole number from 1 to 999.');
  return Number(text);
}
