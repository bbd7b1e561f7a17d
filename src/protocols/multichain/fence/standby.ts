import type { NodeCheck } from '../../ledger.ts';
import type { LedgerCommand } from '../../ledger-command.ts';
import type { MultiChainNode } from '../schema.ts';
import { standbyCheck, twinCheck } from './check.ts';
import { syncStandby } from './sync-standby.ts';

export const standbyChecks: readonly NodeCheck<MultiChainNode>[] = [standbyCheck, twinCheck];

export const multichainCommands: readonly LedgerCommand<MultiChainNode>[] = [syncStandby];
