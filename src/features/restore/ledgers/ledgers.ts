import { buildCatchUpSteps } from '#ledgers/canton/restore/catch-up.ts';
import { buildCantonNeeds } from '#ledgers/canton/restore/needs.ts';
import { buildSpliceNeeds } from '#ledgers/canton/restore/splice.ts';
import { buildComposeOfflineStart } from '#ledgers/canton/restore/splice-offline.ts';
import { describeUsersAddedSinceSet } from '#ledgers/canton/restore/users/added-users.ts';
import { chainRestore } from '#ledgers/ethereum/restore/ledger.ts';
import { buildLightningSteps } from '#ledgers/lightning/restore/steps.ts';
import { listUnreachedReplica } from '#ledgers/lightning/restore/test-replica.ts';
import { buildMultiChainSteps } from '#ledgers/multichain/restore/steps.ts';
import type { OwnBackup, OwnPlan, OwnRestore, RestoreLedger } from '../contracts/ledger.ts';
import type { RunnablePlan } from '../contracts/recovery.ts';
import { buildWalletRecovery } from '../steps/wallet.ts';

/** By protocol. A ledger whose node is only its databases needs no entry. */
export const RESTORE_LEDGERS: Readonly<Record<string, RestoreLedger>> = {
  canton: { buildNeeds: buildCantonNeeds, buildCatchUp: buildCatchUpSteps },
  'canton-users': { describeMissing: describeUsersAddedSinceSet },
  splice: { buildNeeds: buildSpliceNeeds, buildOfflineStart: buildComposeOfflineStart },
  'splice-sv': { buildNeeds: buildSpliceNeeds },
  ethereum: { own: chainRestore },
  lightning: {
    buildRecovery: (...args) => buildWalletRecovery(...args, buildLightningSteps),
    listUnreached: listUnreachedReplica,
  },
  multichain: { buildRecovery: (...args) => buildWalletRecovery(...args, buildMultiChainSteps) },
};

export const OWN_RESTORES: readonly OwnRestore[] = Object.values(RESTORE_LEDGERS).flatMap(({ own }) => own ?? []);

export const isOwnPlan = (plan: RunnablePlan): plan is OwnPlan =>
  OWN_RESTORES.some(({ format }) => format === plan.format);

export function getOwnRestore(plan: OwnPlan): OwnRestore {
  const own = OWN_RESTORES.find(({ format }) => format === plan.format);
  if (own === undefined) throw new TypeError(`no ledger restores ${plan.format}`);
  return own;
}

/** Undefined if the choice means a set. */
export const findOwnBackup = async (...args: Parameters<OwnRestore['findBackup']>): Promise<OwnBackup | undefined> =>
  (await Promise.all(OWN_RESTORES.map((own) => own.findBackup(...args)))).find((found) => found !== undefined);
