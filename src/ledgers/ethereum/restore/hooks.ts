import type { RestoreLedger } from '#features/restore/contracts/ledger.ts';
import { checkRestoredChain } from './check.ts';
import { testChain } from './drill.ts';
import { AncientFolderNotEmpty, DatadirNotEmpty } from './errors.ts';
import { planChainRestore } from './plan.ts';
import { isSameChainNode } from './same-node.ts';
import { buildChainRecovery } from './steps.ts';
import { chainTarget, requireDatadir } from './target.ts';

export const ethereumRestore: RestoreLedger = {
  isSameChain: isSameChainNode,
  own: {
    openBackup: (vault, node, set) => ({
      plan: (ctx, request) => planChainRestore(ctx, request, node, vault, set),
      test: (ctx, request, options) => testChain(ctx, { ...request, node, seq: set?.seq }, options),
    }),
    buildRecovery: buildChainRecovery,
    assertRequest: requireDatadir,
    data: chainTarget,
    check: checkRestoredChain,
  },
  presumesLoss: (error) => error instanceof DatadirNotEmpty || error instanceof AncientFolderNotEmpty,
};
