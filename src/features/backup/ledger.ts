import type { SetNode } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import type { LocalFetchPorts } from '#protocols/contracts/fetched.ts';
import type { ReaderContext } from '../shared/databases/database-readers.ts';
import { type LedgerTable, loadHooks } from '../shared/ledger-table.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import type { DatabaseHooks, PairedDumps } from './capture/database-hooks.ts';

declare module '../shared/ledger-table.ts' {
  interface LedgerHooks {
    readonly backup: BackupLedger;
  }
}

/** What a ledger adds to a backup. */
export interface BackupLedger extends DatabaseHooks {
  /** Called once for a run in which one process takes all dumps. */
  createPairedDumps?(prepared: PreparedNode): PairedDumps;
  /** Adds what only this ledger's fetched components need. */
  extendFetchPorts?(ports: LocalFetchPorts): LocalFetchPorts;
  /** Asked before `quiesce` stops a node's writers. If it rejects, they keep running. */
  findStopRisk?(ctx: ReaderContext, prepared: PreparedNode): Promise<StopRisk | undefined>;
  /** Warns of a new set whose facts have the notes of a `StopRisk`. */
  listStopWarnings?(facts: Manifest['facts']): readonly string[];
  /** Warns of how the node would start from a new set. */
  listRestartWarnings?(node: SetNode, vault: Vault, set: Manifest): Promise<readonly string[]>;
  /** Warns of the way in which the config captures the node's databases. */
  listLayoutWarnings?(config: Config, prepared: PreparedNode): readonly string[];
}

/** Why a node might not start again after a stop. */
export interface StopRisk {
  /** For each dump that is taken while the node keeps running. */
  readonly notes: Readonly<Record<string, string>>;
  /** Ends a run that has other captures than dumps, because only dumps keep their order without the stop. */
  readonly refusal: Error;
}

export const loadBackupHooks = async (ledgers: LedgerTable, protocol: string): Promise<BackupLedger> =>
  (await loadHooks(ledgers, 'backup', protocol)) ?? {};
