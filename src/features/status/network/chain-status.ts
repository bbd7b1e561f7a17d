import type { EthereumNode } from '#config/nodes.ts';
import { getInitialChainSettings } from '#config/sets/every.ts';
import { hasReachedFilesPerRunLimit } from '#core/chain/chain.ts';
import type { RecoveryTime } from '#core/chain/recovery-time.ts';
import { getChainIntervalSeconds } from '#core/chain/settings.ts';
import type { Assessment } from '#core/checks/findings.ts';
import { ignoreError } from '#core/errors.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { ColdObject } from '#core/vault.ts';
import { findNewestGenesisKey } from '#vault/chain/genesis.ts';
import { readStoredOrDefaultSettings } from '#vault/chain/settings.ts';
import type { ChainBackupStatus } from '../../backup/chain/status.ts';
import { loadCheckHooks } from '../../checks/ledger.ts';
import type { VaultReads } from '../../checks/vault-reads.ts';
import type { VaultContext } from '../../shared/context.ts';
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
  readonly recoveryTime: RecoveryTime | undefined;
  readonly storesState: boolean;
}

/** Reads a chain's status. A schedule stored in the vault overrides the schedule in the config. */
export async function readChainStatus(
  ctx: VaultContext,
  node: EthereumNode,
  assessment: Assessment,
  reads: VaultReads,
): Promise<ChainStatus> {
  const { now } = reads;
  const vault = await ctx.openVault();
  const settings = await readStoredOrDefaultSettings(vault, node.name, getInitialChainSettings(node));
  const stored = await reads.readChainStatus(node.name);
  const { last, recoveryPoint } = stored;
  const schedule = { enabled: settings.enabled, everySeconds: getChainIntervalSeconds(settings) };
  const ledger = await loadCheckHooks(ctx.ledgers, node.protocol);
  return {
    ...stored,
    ...schedule,
    ...getNodeAnswer(assessment, stored),
    recoveryTime: await ledger
      .readRecoveryTime?.(ctx, node, reads.readChainState(node.name))
      .catch(ignoreError(ColdObject)),
    storesState: node.restore?.storeState === true,
    lacksGenesis: (await findNewestGenesisKey(vault, node.name)) === undefined,
    unfinished: last !== undefined && hasReachedFilesPerRunLimit(last.value),
    rpoSeconds: recoveryPoint === undefined ? undefined : Math.round(getAgeSeconds(recoveryPoint, now)),
  };
}
