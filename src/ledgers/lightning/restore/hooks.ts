import type { RestoreLedger } from '#features/restore/contracts/ledger.ts';
import { buildWalletRecovery } from '#features/restore/steps/wallet.ts';
import { buildLightningSteps } from './steps.ts';
import { listUnreachedReplica } from './test-replica.ts';

export const lightningRestore: RestoreLedger = {
  buildRecovery: (...args) => buildWalletRecovery(...args, buildLightningSteps),
  listUnreached: listUnreachedReplica,
};
