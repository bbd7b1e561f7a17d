import * as z from 'zod';
import { WatchedNode } from '../../src/core/checks/watched-node.ts';
import { defineError } from '../../src/core/errors.ts';
import { SnapshotsUnavailable } from '../../src/core/snapshots/janitor.ts';
import { defineStep, VAULT_ENV } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

export const CopiesStopped = defineError('CopiesStopped', 'external', (nodes: readonly string[]) => [
  `the second vault has no recent backup of ${nodes.join(', ')}`,
  'Check the backups and the copy workflow in the first account. If you have removed such a node, deploy this stack again.',
]);

/** Fails if backups no longer arrive in the second vault. It runs in that vault's account, and needs nothing of the first. */
export const watchCopies = defineStep({
  name: 'watch-copies',
  env: [...VAULT_ENV, 'NETWORK'],
  input: z.strictObject({ nodes: z.array(WatchedNode.pick({ node: true, everySeconds: true, chain: true })) }),
  output: z.strictObject({}),
  errors: [CopiesStopped, SnapshotsUnavailable, VaultUnavailable],
});
