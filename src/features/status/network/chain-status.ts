import { getInitialChainSettings } from '../../../config/every.ts';
import type { EthereumNode } from '../../../config/nodes.ts';
import { hasReachedFilesPerRunLimit } from '../../../core/chain/chain.ts';
import { getChainIntervalSeconds } from '../../../core/chain/settings.ts';
import type { Assessment } from '../../../core/findings.ts';
import { getAgeSeconds } from '../../../core/time/age.ts';
import type { Vault } from '../../../core/vault.ts';
import { findNewestGenesisKey } from '../../../vault/chain/genesis.ts';
import { readStoredOrDefaultSettings } from '../../../vault/chain/settings.ts';
import type { ChainBackupStatus } from '../../backup/chain/status.ts';
import type { VaultReads } from '../../checks/vault-reads.ts';
import { getNodeAnswer, type NodeAnswer } from './answer.ts';

export interface ChainStatus extends ChainBackupStatus, NodeAnswer {
  readonly everySeconds: number;
  readonly enabled: boolean;
  /** A restore needs the genesis file, and the vault does not have it. */
  readonly lacksGenesis: boolean;
  /** The last run reached its file limit, and the next one continues it. */
  readonly unfinished: boolean;
  /** The seconds since the recovery point. */
  readonly rpoSeconds: number | undefined;
}

/** Reads a chain's status. A schedule stored in the vault overrides the schedule in the config. */
export async function readChainStatus(
  vault: Vault,
  node: EthereumNode,
  assessment: Assessment,
  reads: VaultReads,
): Promise<ChainStatus> {
  const { now } = reads;
  const settings = await readStoredOrDefaultSettings(vault, node.name, getInitialChainSettings(node));
  const stored = await reads.readChainStatus(node.name);
  const { last, recoveryPoint } = stored;
  const schedule = { enabled: settings.enabled, everySeconds: getChainIntervalSeconds(settings) };
  return {
    ...stored,
    ...schedule,
    ...getNodeAnswer(assessment, stored),
    lacksGenesis: (await findNewestGenesisKey(vault, node.name)) === undefined,
    unfinished: last !== undefined && hasReachedFilesPerRunLimit(last.value),
    rpoSeconds: recoveryPoint === undefined ? undefined : Math.round(getAgeSeconds(recoveryPoint, now)),
  };
}
