import type { AnyNode } from '#config/nodes.ts';
import { StartReceipt } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { parseDatabaseNameFromAddress } from '#io/postgres/connection.ts';
import { readDocument } from '#vault/logs/documents.ts';
import type { StoredManifest } from '#vault/logs/manifests.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { DeploymentSilent } from '../../shared/logins/effective-database.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { prepareRestoredNode } from './archive.ts';

/**
 * Like `prepareSetNode`, for a node that may be stopped. If the deployment does not answer (`silent`), the databases are those
 * that the set was captured from.
 */
export async function prepareNodeWithCapturedNameFallback(
  ctx: LoadedConfig,
  node: AnyNode,
  vault: Vault,
  set: Pick<StoredManifest, 'value'> | undefined,
): Promise<{ readonly node: PreparedNode; readonly silent?: DeploymentSilent }> {
  try {
    return { node: await prepareRestoredNode(ctx, node) };
  } catch (silent) {
    if (!(silent instanceof DeploymentSilent) || set === undefined) throw silent;
    const names = new Map<string, string>();
    for (const { component, start } of set.value.components) {
      const receipt = await readDocument(vault, start.key, StartReceipt);
      const database = parseDatabaseNameFromAddress(receipt?.value.source.at ?? '');
      if (database !== undefined) names.set(component, database);
    }
    return { node: await prepareRestoredNode(ctx, node, names), silent };
  }
}
