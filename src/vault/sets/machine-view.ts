import { NodeNotContinued } from '#core/sets/extra-backup.ts';
import { formatPositionDrop, Rollback } from '#core/sets/rollback.ts';
import type { Vault } from '#core/vault.ts';
import { listErrorCodes } from '#io/async/outages.ts';
import { forwardVault } from '../access/forward.ts';
import { parseCanonicalDocument } from '../logs/documents.ts';

/** The vault of a stack with machines, whose roles may write neither keys nor records of rollbacks. */
export const viewVaultOfMachines = (vault: Vault): Vault => ({
  ...forwardVault(vault),
  putOnce: async (key, bytes) => {
    // The stack has stored its key, so nothing needs to be written.
    if (key.startsWith('keys/') && (await vault.stat(key)) !== undefined) return false;

    return vault.putOnce(key, bytes).catch((error: unknown) => {
      if (!key.startsWith('rollbacks/') || !listErrorCodes(error).includes('AccessDenied')) throw error;

      // Such records also release backups. Without one, this backup would take the place of the last good one.
      const { node, drops } = parseCanonicalDocument(key, bytes, Rollback);
      throw new NodeNotContinued(node, drops.map(formatPositionDrop).join(', '), 'machine');
    });
  },
});
