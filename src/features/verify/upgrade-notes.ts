import { isChainNode } from '#config/order.ts';
import { ignoreError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { createNote, type Finding } from '#core/verify/proof.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { readManifestIfIntact } from '#vault/logs/manifests.ts';
import type { VerifyReport } from '#vault/verify/verify.ts';
import type { VaultContext } from '../shared/context.ts';
import { describeUpgradeSinceSet } from '../shared/ledgers/network-upgrade.ts';

/** Lists the network upgrades since each node's newest set, as notes. They do not change the verdict. */
export async function listNetworkUpgradesSinceNewestSets(
  ctx: VaultContext,
  vault: Vault,
  newestManifestPerNode: VerifyReport['heads'],
): Promise<Finding[]> {
  // A vault that is named by its URL may belong to another network than the config.
  const nodes = ctx.access.vault === undefined ? ctx.findConfig()?.config.nodes : undefined;
  const notes = await mapNodes(nodes ?? [], async (node): Promise<Finding[]> => {
    const seq = newestManifestPerNode.find((each) => each.node === node.name)?.seq;
    if (seq === undefined || isChainNode(node)) return [];
    // The main verification has already reported an unreadable manifest.
    const manifest = await readManifestIfIntact(vault, node.name, seq).catch(ignoreError(ColdObject));
    const upgrade = manifest && (await describeUpgradeSinceSet(node, manifest.value, ctx.signal));
    if (upgrade === undefined) return [];
    const set = formatSetId(node.name, seq);
    return [createNote('SYNCHRONIZER_UPGRADED', set, `${set}: ${upgrade}`)];
  });

  return notes.flat();
}
