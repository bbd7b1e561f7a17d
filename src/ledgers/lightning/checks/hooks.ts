import type { ChecksLedger } from '#features/checks/ledger.ts';
import { readChannelCopies } from './copies.ts';
import { replicasCheck } from './replicas.ts';

export const lightningChecks: ChecksLedger = {
  checks: { 'lightning-replica': replicasCheck },
  readCopies: readChannelCopies,
};
