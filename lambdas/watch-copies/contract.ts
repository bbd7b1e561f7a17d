import * as z from 'zod';
import { WatchedNode } from '#core/checks/watched-node.ts';
import { defineError } from '#core/errors.ts';
import { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { defineStep, VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** The name of the task state with the snapshot copies that the last call saw. */
export const SEEN_COPIES = 'all.snapshot-copies';

export const CopiesStopped = defineError('CopiesStopped', 'external', (nodes: readonly string[]) => [
  `the second vault has no recent backup of ${nodes.join(', ')}`,
  'Check the backups and the copy workflow in the first account. If you have removed such a node, deploy this stack again.',
]);

export const CopiesLost = defineError('CopiesLost', 'violation', (text: string, functionName: string) => [
  text,
  `If nobody can explain this, follow docs/attack.md. If the loss is intended or final, run this in the second account: \`aws lambda invoke --function-name ${functionName} --cli-binary-format raw-in-base64-out --payload '{"nodes":[],"acceptsLosses":true}' /dev/stdout\`.`,
]);

/**
 * Fails if backups no longer arrive in the second vault, or if its audit has found a loss. It runs in that vault's
 * account, and needs nothing of the first.
 */
export const watchCopies = defineStep({
  name: 'watch-copies',
  env: [...VAULT_ENV, 'NETWORK'],
  input: z.strictObject({
    nodes: z.array(WatchedNode.pick({ node: true, everySeconds: true, chain: true })),
    retention: z.strictObject({ keep: RetentionPolicy, timeZone: z.string() }).optional(),
    /** Only the account's owner can invoke the function, so the first account cannot accept a loss here. */
    acceptsLosses: z.boolean().optional(),
  }),
  output: z.strictObject({}),
  errors: [CopiesLost, CopiesStopped, SnapshotsUnavailable, VaultUnavailable],
});
