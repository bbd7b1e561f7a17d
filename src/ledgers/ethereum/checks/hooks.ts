import type { ChecksLedger } from '#features/checks/ledger.ts';
import { readCurrentRecoveryTime } from '../restore/recovery-time.ts';
import { checkGenesis } from './genesis.ts';
import { recoveryTimeCheck } from './recovery-time.ts';

export const ethereumChecks: ChecksLedger = {
  checks: { 'recovery-time': recoveryTimeCheck },
  checkChain: checkGenesis,
  readRecoveryTime: readCurrentRecoveryTime,
};
