import { defineError } from '#core/errors.ts';

/** Bytes that were acknowledged have changed or are missing. */
export const LogDamaged = defineError('LogDamaged', 'violation', (file: string, why: string) => [
  `${file} is damaged: ${why}`,
  'Do not restore from it. Stop the node, and send its database to the replica again with `ledgerhold lightning snapshot`.',
]);
