import type { SetupLedger } from '#features/setup/ledger.ts';
import { discoverChain } from './chain.ts';
import { isComposeProject } from './chain-service.ts';

export const ethereumSetup: SetupLedger = {
  discover: async (ctx, request, { folder, urls }) => {
    if (urls.length === 0 || !urls.every((each) => /^https?:\/\//.test(each))) return undefined;
    if (folder !== undefined && !isComposeProject(folder)) return undefined;

    return discoverChain(ctx, request, urls, folder);
  },
};
