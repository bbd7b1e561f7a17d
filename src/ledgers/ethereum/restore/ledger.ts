import { isChainNode } from '#config/order.ts';
import type { OwnRestore } from '#features/restore/contracts/ledger.ts';
import { resolveChainManifestSelector } from '#vault/chain/chain-set.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { checkRestoredChain } from './check.ts';
import { testChain } from './drill.ts';
import { planChainRestore } from './plan.ts';
import { buildChainRecovery } from './steps.ts';
import { chainTarget, requireDatadir } from './target.ts';

export const chainRestore: OwnRestore = {
  format: 'ledgerhold/chain-restore-plan/1',
  listNodes: async (ctx) => [
    ...(ctx.findConfig()?.config.nodes ?? []).filter(isChainNode).map(({ name }) => name),
    ...(ctx.access.vault === undefined ? [] : await listVaultSubfolderNames(await ctx.openVault(), 'chain')),
  ],
  findBackup: async (vault, { node: named, set: selector }) => {
    const set = selector === undefined ? undefined : await resolveChainManifestSelector(vault, selector, named);
    const chains = selector === undefined ? await listVaultSubfolderNames(vault, 'chain') : [];
    const node = set?.node ?? chains.find((each) => each === named);
    if (node === undefined) return undefined;
    return {
      plan: (ctx, request) => planChainRestore(ctx, request, node, vault, set),
      test: (ctx, request, options) => testChain(ctx, { ...request, node, seq: set?.seq }, options),
    };
  },
  buildRecovery: buildChainRecovery,
  assertRequest: requireDatadir,
  data: chainTarget,
  check: checkRestoredChain,
};
