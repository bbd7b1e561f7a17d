import type { RestoreLedger } from '#features/restore/contracts/ledger.ts';
import { buildWalletRecovery } from '#features/restore/steps/wallet.ts';
import { withFirstChecks } from './first-checks.ts';
import { buildMultiChainSteps } from './steps.ts';

export const multichainRestore: RestoreLedger = {
  buildRecovery: (...args) => buildWalletRecovery(...args, withFirstChecks(buildMultiChainSteps)),
};
