import { getInitialChainSettings } from '../../../config/every.ts';
import type { EthereumNode } from '../../../config/nodes.ts';
import { hasReachedFilesPerRunLimit } from '../../../core/chain/chain.ts';
import { REPLACED_ALARM_MS } from '../../../core/chain/observations.ts';
import { getIntervalSeconds } from '../../../core/chain/settings.ts';
import type { Vault } from '../../../core/vault.ts';
import { readStoredOrDefaultSettings } from '../../../vault/chain/settings.ts';
import { type ChainBackupStatus, readChainBackupStatus } from '../../backup/chain/status.ts';
import { getAgeSeconds, isOverdue } from './overdue.ts';

export interface ChainStatus extends ChainBackupStatus {
  readonly everySeconds: number;
  readonly enabled: boolean;
  readonly overdue: boolean;
  /** The last run reached its file limit, and the next one continues it. */
  readonly unfinished: boolean;
  /** The seconds since the recovery point. */
  readonly rpoSeconds: number | undefined;
}

/** Reads a chain's status. A schedule stored in the vault overrides the schedule in the config. */
export async function readChainStatus(
  vault: Vault,
  node: EthereumNode,
  { now, configuredAt }: { readonly now: Date; readonly configuredAt: Date },
): Promise<ChainStatus> {
  const settings = await readStoredOrDefaultSettings(vault, node.name, getInitialChainSettings(node));
  const stored = await readChainBackupStatus(vault, node.name, now);
  const { last, recoveryPoint } = stored;
  const schedule = { enabled: settings.enabled, everySeconds: getIntervalSeconds(settings) };
  return {
    ...stored,
    ...schedule,
    overdue: isOverdue({ ...stored, ...schedule, configuredAt }, now),
    unfinished: last !== undefined && hasReachedFilesPerRunLimit(last.value),
    rpoSeconds: recoveryPoint === undefined ? undefined : getAgeSeconds(recoveryPoint, now),
  };
}

/** Returns one warning for as long as the alarm BLOCKS_REPLACED lasts. */
export const listReplacedBlocksWarnings = ({ node, replaced }: ChainStatus, now: Date): string[] =>
  replaced.some(({ at }) => now.getTime() - Date.parse(at) <= REPLACED_ALARM_MS)
    ? [`Final blocks of ${node} were replaced. Follow docs/runbooks/blocks-replaced.md.`]
    : [];
