import type { SetNode } from '#config/nodes.ts';
import type { BackupKind } from '#core/kinds/kind.ts';
import type { DatabasePlan } from '#core/restore/database-plan.ts';
import type { Command, PlannedTarget, RestorePlan, Target } from '#core/restore/plan.ts';
import { type ComponentNotice, type Loss } from '#core/restore/plan-notices.ts';
import type { StepCheck } from '#core/restore/steps.ts';
import type { Vault } from '#core/vault.ts';
import type { VerifiedSet } from '#vault/verify/verified-set.ts';
import type { Context, VaultContext } from '../../shared/context.ts';
import type { Recording } from '../../shared/evidence/recording.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import type { RecoveredNode } from '../deployment/node.ts';
import type { RdsOptions } from '../kinds/rds/choices.ts';
import type { LogSource } from './logs.ts';
import type { Inspect, PlannedSet, Recovery, RunCondition, RunState, Step, StepSource } from './recovery.ts';
import type { ApplyResult } from './results.ts';
import type { KindTest, SetTest } from './set-test.ts';
import type { RestoreTarget, SetJob } from './target.ts';

/** What a plan for one backup is made from. */
export interface Planning {
  readonly ctx: VaultContext;
  readonly vault: Vault;
  readonly set: VerifiedSet;
  /** Both are undefined without a config that has the node. */
  readonly configured: Context | undefined;
  readonly node: PreparedNode | undefined;
  readonly identity: string | undefined;
  /** Whether the user has asked for the transaction logs. */
  readonly usesLogs: boolean;
}

/** Where a component goes, and what a person must know about that. */
export interface PlannedPart {
  readonly component: string;
  readonly target: PlannedTarget;
  readonly notices?: readonly ComponentNotice[];
}

export interface PlanChoices {
  readonly ctx: Context | undefined;
  readonly set: VerifiedSet;
  readonly options: RdsOptions;
}

/** The choices of `--use` that apply on top of a plan: those in the run's record, and those of this request. */
export type Corrections = Readonly<Record<'earlier' | 'given', readonly string[]>>;

/** What a kind builds its share of a recovery from. */
export interface Recovering {
  readonly source: StepSource;
  readonly plan: DatabasePlan;
  readonly sets: readonly PlannedSet[];
  readonly nodes: readonly RecoveredNode[];
  /** For each step that replaces data: the nodes are down. */
  readonly down: readonly RunCondition[];
  /** The steps that choose the points in time again. `isBegun`: whether a server is restored already. */
  readonly reviewPoints: (isBegun: (run: RunState) => Promise<boolean>) => Record<'stopped' | 'restored', Step[]>;
}

/** A kind's share of a recovery, in the order of the run. */
export interface KindSteps {
  readonly summary?: readonly string[];
  readonly preconditions?: readonly RunCondition[];
  readonly inspect?: Inspect;
  readonly check?: readonly Step[];
  /** Before the nodes stop. */
  readonly stop?: readonly Step[];
  /** Bring whole servers back. */
  readonly restore?: readonly Step[];
  /** While the PostgreSQL of this node is stopped. */
  readonly buildStorage?: (node: RecoveredNode) => Step[];
  /** Just before the data steps. */
  readonly prepare?: readonly Step[];
  /** Holds from the data steps on. */
  readonly restored?: readonly RunCondition[];
  /** When the positions have been compared. */
  readonly archive?: readonly Step[];
  /** Lead the nodes to the restored data. */
  readonly switch?: readonly Step[];
  /** Holds from the start on. */
  readonly ready?: readonly RunCondition[];
  /** When the ledger moves again. */
  readonly backup?: readonly Step[];
  /** Resolves when the restored databases of this running node can be backed up. */
  readonly beforeBackup?: (run: RunState, node: string) => Promise<void>;
  readonly after?: readonly string[];
  readonly listFindings?: Recovery['listFindings'];
}

/** How one kind of backup comes back. Each operation picks the kind's own components, and may find none. */
export interface RestoreKind {
  /** The form of its targets in a plan. */
  readonly target: Target['kind'];
  /** None of these changes anything. */
  readonly plan: {
    readonly chooseTargets: (planning: Planning) => PlannedPart[] | Promise<PlannedPart[]>;
    readonly listLosses?: (plan: RestorePlan, planning: Planning) => Loss[] | Promise<Loss[]>;
    /** Adds what the restore needs at its destination. Rejects if that is unusable. */
    readonly addNeeds?: (plan: RestorePlan, choices: PlanChoices) => Promise<RestorePlan>;
  };
  /** The transaction log that it has of a component. */
  readonly findLog?: (node: SetNode, component: string) => LogSource | undefined;
  readonly buildSteps?: (recovering: Recovering) => KindSteps | Promise<KindSteps>;
  /** Looks for signs of a running node in databases that have no `postgres` in the config. */
  readonly checkUnused?: (run: RunState, node: RecoveredNode) => Promise<StepCheck>;
  /** Checks readiness (`preview`), restores and undoes. Absent if a person fetches the data. */
  readonly data?: RestoreTarget<SetJob>;
  /** Tells a run what its data step has left out, or what later steps need. */
  readonly reportResult?: (result: ApplyResult, run: RunState) => void;
  /** For a plan that puts nothing back: how a person does it. */
  readonly listDirections?: (plan: RestorePlan) => Command[];
  /** Absent for a second way to restore what another kind tests. */
  readonly test?: { readonly of: BackupKind; readonly open: (test: SetTest) => KindTest };
  /** After a test has failed: reads the node's other backups back, if they may share the damage. */
  readonly readBack?: (recording: Recording<VaultContext>, node: string) => Promise<void>;
}
