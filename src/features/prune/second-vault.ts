/** What the config says about retention in a second vault that this machine copies to. */

import { isBackedUpOnAws } from '#config/aws/capture-sources.ts';
import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import type { AnyNode } from '#config/nodes.ts';
import type { Config, VaultLocation } from '#config/schema.ts';
import { isMachineNode } from '#config/sections/machines.ts';
import { runBestEffort } from '#core/errors.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { keepsAll } from '#core/sets/retention-policy.ts';
import type { Vault } from '#core/vault.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { NO_CHANGES, openSettingsLogs, recordSettings } from '#vault/policy/settings.ts';
import { findRetentionPolicy } from '../backup/snapshot-budget.ts';
import { openSigner } from '../shared/config.ts';
import { listNodeLogs } from '../shared/inventory/known-backups.ts';
import { readNodeOwner } from '../shared/inventory/node-owner.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import type { PruneContext } from './context.ts';

/** Without a retention of its own, this machine should not have permission to delete from a second bucket. */
export const mayDeleteCopies = (config: Config, { folder }: VaultLocation): boolean =>
  folder !== undefined || config.secondVault?.retention !== undefined;

/** Without a policy of its own, a folder follows the first vault's, and a bucket keeps every backup. */
export function findSecondVaultPolicy(config: Config, { folder }: VaultLocation, node: string): RetentionPolicy {
  return config.secondVault?.retention ?? (folder === undefined ? {} : findRetentionPolicy(config, node));
}

/** The config's nodes, except those whose copies the second account prunes. */
export function listNodesCopiedHere(config: Config): string[] {
  const isOfStack = (node: AnyNode) => isBackedUpOnAws(config, node) || isMachineNode(node);
  const nodes = config.nodes.filter((node) => !(isSecondVaultCopiedOnAws(config) && isOfStack(node)));
  return listNodeLogs(nodes).flatMap(({ name, kind }) => (kind === 'sets' ? name : []));
}

/** Whether this machine applies its policy to a node's copies. One with `enabled: false` may have moved elsewhere. */
export const ownsCopies = async (ctx: PruneContext, node: string): Promise<boolean> =>
  listNodesCopiedHere(ctx.config).includes(node) && (await readNodeOwner(ctx, ctx.vault, node)) !== undefined;

/** A later policy, or a promotion, must find that this vault has kept everything. Nothing is deleted, so nothing fails. */
export async function recordSecondVaultWithoutPolicy(ctx: PruneContext, second: Vault, node: string): Promise<void> {
  const { network, timeZone } = ctx.config;
  const signer = await openSigner(ctx);

  // No settings keep more than these, so a record by an earlier key may simply be replaced.
  const trust = new Map([[await signer.fingerprint(), await signer.publicKeyPem()]]);
  const { record } = openSettingsLogs(second, ctx.vault, node, { network, signer, trust });

  const write = async (): Promise<void> => {
    const { settings } = await record.read();
    if (settings !== null && keepsAll(settings.policy)) return;
    if ((await second.stat(FORMAT_KEY)) === undefined) return;

    const keys = {
      network,
      signer,
      trust: await resolveTrustedKeys(ctx.vault, await readConfigPublicKeys(ctx, signer)),
    };
    const logs = { ...openSettingsLogs(second, ctx.vault, node, keys), record };
    const today = { policy: {}, timeZone, role: 'second', pruningWindows: {} } as const;
    await recordSettings(logs, { ...NO_CHANGES, today, awaitingCopy: [] }, ctx.clock.now());
  };
  await runBestEffort(write);
}
