import type { EthereumNode } from '#config/nodes.ts';
import type { ChainManifest } from '#core/chain/chain.ts';
import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import type { DatabasePlan } from '#core/restore/database-plan.ts';
import type { Notice, RunFindings } from '#core/restore/notices.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import type { ChainSet } from '#vault/chain/chain-set.ts';
import type { Context, VaultContext } from '../../shared/context.ts';
import type { RecoveredNode } from '../deployment/node.ts';
import type { DrillResult, DrillStep } from '../shared/drill-steps.ts';
import type { AnyPlan } from '../shared/plan-file.ts';
import type { ChainCheck, ChainCheckRequest, ChainPlanResult } from './chain.ts';
import type { CommonTestOptions, DrillRequest } from './drill-request.ts';
import type { GroupRules } from './groups.ts';
import type { OrderingRules } from './ordering.ts';
import type { Recovery, RunState, Step, StepSource } from './recovery.ts';
import type { RestorePlanRequest } from './request.ts';
import type { ApplyRequest, RestoreTarget } from './target.ts';

/** A failover takes no `facts`, and no step before the start. */
export type DatabaseOrFailoverPlan = DatabasePlan | FailoverPlan;

/** What a node needs besides its data. */
export interface LedgerNeeds {
  readonly facts: readonly string[];
  /** What a person must know before the first change. */
  readonly notices: readonly Notice[];
  /** Before the first change. */
  readonly version: readonly Step[];
  /** After the data steps. */
  readonly databases: readonly Step[];
  /** Notes the state of the restored databases, when their positions are compared. Changes nothing. */
  readonly noteRestored: (run: RunState) => Promise<void>;
  /** When the databases are in place, and the node is still down. */
  readonly beforeStart: readonly Step[];
  /** After the ledger moves and backups have resumed, so that an app that never gets ready does not prevent them. */
  readonly readiness: readonly Step[];
  /** What the finished run leaves to a person. */
  readonly listFindings: (run: RunState) => Promise<RunFindings>;
}

/** What the start of a node needs for readers that the recovery does not start. A failover and an undo take it too. */
export interface OutsideStart {
  readonly before: readonly Step[];
  /** When the ledger moves again. */
  readonly after: readonly Step[];
  readonly listFindings: (run: RunState) => Promise<RunFindings>;
}

/** A plan that has no components, so that no kind restores it. */
export type OwnPlan = Exclude<AnyPlan, RestorePlan>;

export interface OwnBackup {
  readonly plan: (ctx: VaultContext, request: RestorePlanRequest) => Promise<ChainPlanResult>;
  readonly test: (ctx: VaultContext, request: DrillRequest, options: CommonTestOptions) => Promise<DrillResult>;
}

/** The operations of a ledger with its own storage and plans. They need no config, and replace nothing. */
export interface OwnRestore {
  /** Without `set`, the node's newest. */
  readonly openBackup: (vault: Vault, node: string, set: ChainSet | undefined) => OwnBackup;
  readonly buildRecovery: (source: StepSource, plan: OwnPlan, file: string) => Promise<Recovery>;
  /** Refuses wrong options before anything is opened. */
  readonly assertRequest: (request: ApplyRequest) => void;
  readonly data: RestoreTarget<{ ctx: VaultContext; plan: OwnPlan; request: ApplyRequest }>;
  readonly check: (ctx: VaultContext, request: ChainCheckRequest) => Promise<ChainCheck>;
}

/** What a ledger adds to the recovery of databases, or has in its place. */
export interface RestoreLedger {
  readonly own?: OwnRestore;
  /** Whether a chain of the config is the one of which `backup` was taken under another name. */
  readonly isSameChain?: (ctx: Context, node: EthereumNode, backup: ChainManifest) => Promise<boolean>;
  /** The whole list, for a node that is not recovered as databases. */
  readonly buildRecovery?: (source: StepSource, plan: RestorePlan, file: string) => Promise<Recovery>;
  /** Undefined if this node needs nothing but its data. */
  readonly buildNeeds?: (
    source: StepSource,
    node: RecoveredNode,
    plan: DatabaseOrFailoverPlan,
  ) => Promise<LedgerNeeds> | undefined;
  /** The steps that start one of `all`. Default: those of `buildUsualStart`. */
  readonly buildStart?: (
    node: RecoveredNode,
    all: readonly RecoveredNode[],
    plan: Pick<RestorePlan, 'createdAt'>,
  ) => Step[];
  readonly buildOutsideStart?: (node: RecoveredNode) => OutsideStart;
  readonly groups?: GroupRules;
  readonly ordering?: OrderingRules;
  /** What the ledger's other backups show to be missing after a restore. */
  readonly describeMissing?: (
    ctx: Context,
    plan: RestorePlan,
    vault: Vault,
    identity: string | undefined,
  ) => Promise<string[]>;
  /** What the record of a restore test must name although the test has not come to it. */
  readonly listUnreached?: (set: Manifest, steps: readonly DrillStep[]) => DrillStep[];
}

declare module '../../shared/ledger-table.ts' {
  interface LedgerHooks {
    readonly restore: RestoreLedger;
  }
}
