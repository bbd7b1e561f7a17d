import type { SetupLedger } from '#features/setup/ledger.ts';
import { discoverCanton } from './canton.ts';
import { readBackedUpInstallations } from './splice-installations.ts';

export const cantonSetup: SetupLedger = {
  discover: async (ctx, request, { folder, urls }) => {
    const databases = urls.filter((each) => /^postgres(ql)?:\/\//.test(each));
    const web = urls.filter((each) => /^https?:\/\//.test(each));
    if (folder !== undefined || databases.length === 0 || databases.length + web.length < urls.length) return undefined;

    return discoverCanton(ctx, request, databases, web);
  },
  readInstallations: readBackedUpInstallations,
};
