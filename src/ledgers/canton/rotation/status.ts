import { isSetNode } from '#config/order.ts';
import type { Vault } from '#core/vault.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';
import type { Context } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import type { StoredManifest } from '#vault/logs/manifests.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { type RotationCheck, secureRotationSet } from './check-rotation.ts';
import { readCurrentKeys } from './current-keys.ts';

export interface RotationStatus {
  readonly node: string;
  /** Undefined if no set was made for a rotation. */
  readonly check: RotationCheck | undefined;
}

/** Checks whether the newest set of a rotation still has every key of its node, and is complete in every vault. */
export async function recheckNewestRotationSet(ctx: Context, name?: string): Promise<RotationStatus> {
  const node = requireNamedOrOnlyNode(ctx.config, name);
  if (!isSetNode(node)) throw new UsageError(`${node.name} has no keys to rotate`, 'Name a node of Canton or Splice.');
  const set = await findNewestRotationSet(await ctx.openVault(), node.name);
  return {
    node: node.name,
    check: set && (await secureRotationSet(ctx, node, set, await readCurrentKeys(ctx, node))),
  };
}

async function findNewestRotationSet(vault: Vault, node: string): Promise<StoredManifest | undefined> {
  for await (const manifest of readManifestsNewestFirst(vault, node))
    if (manifest.value.reason === 'pre-revoke') return manifest;
  return undefined;
}
