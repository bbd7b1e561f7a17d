import type { NodeCheck } from '../../ledger.ts';
import type { LedgerVerb } from '../../ledger-verb.ts';
import type { MultiChainNode } from '../schema.ts';
import { standbyCheck, twinCheck } from './check.ts';
import { syncStandby } from './sync-standby.ts';

export const standbyChecks: readonly NodeCheck<MultiChainNode>[] = [standbyCheck, twinCheck];

export const multichainVerbs: readonly LedgerVerb<MultiChainNode>[] = [syncStandby];
