import type { NodeName } from '#core/names.ts';
import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import type { NetworkPlan } from '#core/restore/network-plan.ts';
import type { RunNotes } from '#core/restore/notes/notes.ts';
import type { Notice, RunFindings } from '#core/restore/notices.ts';
import type { Command, RestorePlan } from '#core/restore/plan.ts';
import type { RecoveryOptions } from '#core/restore/run-record.ts';
import type { CheckedStep, Condition, RecoveryStep } from '#core/restore/steps.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import type { ServerCopy } from '#io/postgres/wal/server-copy.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import type { Context, VaultContext } from '../../shared/context.ts';
import type { FenceConfirmation } from '../shared/fence-statement.ts';
import type { AskSetAside } from '../shared/fresh-identity.ts';
import type { AnyPlan } from '../shared/plan-file.ts';
import type { ApplyResult } from './results.ts';
import type { ChainRequest } from './target.ts';

export type RunnablePlan = RestorePlan | NetworkPlan | ChainRestorePlan | FailoverPlan;

/** What a list of steps is built from, besides its plan. Building changes nothing, and works without a config. */
export interface StepSource {
  readonly ctx: VaultContext;
  /** The plan's vault. */
  readonly vault: Vault;
  readonly identity?: string | undefined;
  readonly options?: RecoveryOptions;
  /** The steps are only checked, so what only their actions need may be missing. */
  readonly checksOnly?: boolean;
  /** For a restore test: what stands for the node's own folder. */
  readonly testFolder?: string;
  /** For a restore test, whose `ctx` has no config: the one that decides which steps there are. It has no secrets. */
  readonly testConfig?: LoadedConfig | undefined;
  /** For a restore test: what stands for each component's server, if the steps restore all of it. */
  readonly testCopies?: ReadonlyMap<string, TestCopy>;
}

export interface TestCopy extends ServerCopy {
  /** Adds the time and the outcome of `work` to the test's record. */
  record(name: string, work: () => Promise<unknown>): Promise<void>;
}

/** A node's plan, with its file and the manifest of its backup. */
export interface PlannedSet {
  readonly plan: RestorePlan;
  readonly file: string;
  readonly manifest: Manifest;
  /** The moment that the backup holds of the plan's components. */
  readonly recoveryPoint: string;
}

/** What a check gets. */
export interface RunState {
  readonly ctx: Context;
  readonly identity: string | undefined;
  /** Steps leave facts here for later steps. They are stored unencrypted whenever a step ends. */
  readonly notes: RunNotes;
  /** In a restore test: the folder that stands for `/`, since stored files can have the live node's paths. */
  readonly root?: string;
  /** Not even a step's preparations may write. */
  readonly isDryRun?: boolean;
  /** The ids that a person has given with `--done`. */
  readonly done?: readonly string[] | undefined;
}

/** A test keeps its results in its own record. */
export const TESTED = { kind: 'tested', status: 'restored' } as const;

/** What an action gets. Only that of `restore run` can touch a node: a test's leads to its temporary target. */
export interface Run extends RunState {
  readonly fenced: FenceConfirmation;
  readonly maySetAside?: AskSetAside;
  /** Rejects if a node's plan cannot be applied: it was edited, is outdated, would fork, or the key is wrong. */
  verify(plan: RestorePlan, file: string): Promise<void>;
  apply(plan: AnyPlan, file: string, chain?: ChainRequest): Promise<ApplyResult | typeof TESTED>;
  replaceClaims(plan: RestorePlan, file: string): Promise<void>;
  /** Runs commands from the config in a shell, in order. Rejects with `StepFailed`. `step`: the id by which a person can stand in. */
  execute(commands: readonly Command[], step?: string): Promise<void>;
  /** Reads the config again, since a step may have changed it, and takes a backup. */
  backUp(node: string): Promise<void>;
}

export type Step = RecoveryStep<RunState, Run>;
export type RunCondition = Condition<RunState, Run>;

/** What a runner has found out about its own access. A dry run reports the checks, but none of them holds up a run. */
export interface Inspection {
  /** Lines for the preview. */
  readonly summary: readonly string[];
  /** The lines of `summary` that name what could not be checked. */
  readonly unchecked?: readonly string[];
  readonly checks: readonly CheckedStep[];
}

/** Called before the preview. Rejects if the recovery would fail after the stop. */
export type Inspect = (run: RunState) => Promise<Inspection>;

/** With `--done`, a person overrules an inspection that has found a permission missing. */
export const PERMISSIONS_CHECK = 'permissions';

export interface Recovery {
  readonly nodes: readonly NodeName[];
  /** What comes back, and by which route. A person reads it before the first change. */
  readonly summary: readonly string[];
  /** What the restore needs, such as a version. Plans print it too. */
  readonly facts: readonly string[];
  /** What a person must know before the first change. `facts` has their messages. */
  readonly notices?: readonly Notice[];
  /** The first item says how much, if that is known. */
  readonly loses: readonly string[];
  /** What is restored, to which time, and how much that loses, in a few sentences. */
  readonly overview?: string;
  /** What must hold before the first change. A run that continues reads them until it has done a step with conditions. */
  readonly preconditions?: readonly RunCondition[];
  readonly inspections?: readonly Inspect[];
  readonly steps: readonly Step[];
  /** What is left to know when the ledger moves again. */
  readonly after: readonly string[];
  /** Advice to delete what the recovery has replaced. Only for an outcome that was observed, and lost nothing. */
  readonly cleanUp?: readonly string[];
  /** The backups that retention keeps after an outcome that was not observed, until the probe has checked a later one. */
  readonly probedSets?: readonly Pick<RestorePlan, 'node' | 'seq'>[];
  /** The items of `after` that the finished run shows to be needless. */
  readonly listSettled?: (run: RunState) => Promise<readonly string[]>;
  /** Further items for `after`, which only the finished run can know. */
  readonly listFindings?: (run: RunState) => Promise<RunFindings>;
}
