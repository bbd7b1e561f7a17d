import type { EthereumNode, SetNode } from '#config/nodes.ts';
import type { RecoveryTime } from '#core/chain/recovery-time.ts';
import type { CheckFinding } from '#core/checks/results.ts';
import type { LedgerCopy } from '#core/sets/ledger-copies.ts';
import type { ChainNode } from '#protocols/ethereum/nodes/chain-node.ts';
import type { ChainState } from '#vault/chain/state.ts';
import type { LivePosition } from '#vault/checks/ports.ts';
import type { Context, VaultContext } from '../shared/context.ts';
import { type LedgerTable, loadHooks } from '../shared/ledger-table.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import type { CheckContext, ListedCheck } from './check.ts';

declare module '../shared/ledger-table.ts' {
  interface LedgerHooks {
    readonly checks: ChecksLedger;
  }
}

/** Fills a row of `CHECKS` that has no `run`. The row has the check's title, its alarm and its place in the order. */
export type LedgerCheck = Pick<ListedCheck, 'run' | 'forEach' | 'appliesTo'>;

/** What a ledger adds to the checks. */
export interface ChecksLedger {
  /** By the id of their row. */
  readonly checks?: Readonly<Record<string, LedgerCheck>>;
  /** The roles of the databases whose notes are read while they run, in place of those of their newest backup. */
  readonly notedRoles?: readonly string[];
  /** Continues the check `databases` for one node. Only warnings are shown. */
  checkServers?(ctx: CheckContext, prepared: PreparedNode): Promise<readonly CheckFinding[]>;
  /** Continues the check `positions`, for forks that no position shows. */
  checkForks?(ctx: CheckContext, live: ReadonlyMap<string, LivePosition>): Promise<readonly CheckFinding[]>;
  /** Continues the check `chains` for a chain whose monitor has answered. */
  checkChain?(ctx: CheckContext, node: EthereumNode, monitor: ChainNode): Promise<readonly CheckFinding[]>;
  /** Asks the copies themselves. `named` resolves to those that the node names, or to none if it does not answer. */
  readCopies?(
    ctx: Context,
    node: SetNode,
    named: Promise<readonly LedgerCopy[]>,
    timeoutSeconds: number,
  ): Promise<readonly LedgerCopy[]>;
  /** Estimates how long a restore of a chain's newest backup takes. */
  readRecoveryTime?(
    ctx: VaultContext,
    node: EthereumNode,
    chain: Promise<ChainState>,
  ): Promise<RecoveryTime | undefined>;
}

export const loadCheckHooks = async (ledgers: LedgerTable, protocol: string): Promise<ChecksLedger> =>
  (await loadHooks(ledgers, 'checks', protocol)) ?? {};
