import { defineError } from '#core/errors.ts';

/** Replaying the log does not give a valid database. Nothing may be restored from it. */
export const RebuildFailed = defineError('RebuildFailed', 'violation', (node: string, why: string) => [
  `the database of ${node} cannot be rebuilt from its log: ${why}`,
  'Stop the node, run `ledgerhold lightning snapshot`, and start it again.',
]);

export const FolderInUse = defineError('FolderInUse', 'refused', (folder: string, holder: string) => [
  `another ${holder} is using ${folder}`,
  'Stop it first, or name another folder.',
]);

export const AddressUnusable = defineError('AddressUnusable', 'usage', (address: string, why: string) => [
  `the replica cannot listen on ${address}: ${why}`,
  'Name a free port, and an address of this machine.',
]);
