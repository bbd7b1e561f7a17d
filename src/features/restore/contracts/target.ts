import type { ChainHazard } from '#core/restore/chain-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { Statement } from '#core/restore/takeover.ts';
import type { Context } from '../../shared/context.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import type { ApplyOptions, RestoreStep } from '../kinds/dump/load/restore.ts';
import type { GuardContext } from '../records/entries.ts';
import type { FenceConfirmation } from '../shared/fence-statement.ts';
import type { AskSetAside } from '../shared/fresh-identity.ts';
import type { AnyPlan } from '../shared/plan-file.ts';
import type { ApplyResult } from './results.ts';

export interface ApplyRequest {
  readonly plan: AnyPlan;
  /** The plan's path as the user gave it. Printed commands repeat it, and a network's plan is read from its folder. */
  readonly planFile: string;
  /** Runs the checks of the restore or the undo, and changes nothing. */
  readonly dryRun?: boolean | undefined;
  readonly undo?: boolean | undefined;
  /** First replaces the plan's claims in Kubernetes, which a person does otherwise. */
  readonly replaceClaims?: boolean | undefined;
  /** Absent if nobody has confirmed that the node is stopped. */
  readonly fenced?: FenceConfirmation | undefined;
  readonly maySetAside?: AskSetAside | undefined;
  /** Replaces the databases even if the node's role would lack permissions in them. */
  readonly acceptsLockout?: boolean | undefined;
  /** Restores even if the server's disk has less space than the estimate. */
  readonly acceptsLowDisk?: boolean | undefined;
  /** An undo swaps names in RDS even if the server has databases that are not the node's. */
  readonly acceptsOtherDatabases?: boolean | undefined;
  /** An age identity file, or `kms`. */
  readonly identity?: string | undefined;
  /** How many statements run at once on each PostgreSQL server. Default: by the number of cores. */
  readonly jobs?: number | undefined;
  /** For RDS: classes, groups and keys that replace those of the plan, as choices of `--use`. */
  readonly classes?: readonly string[] | undefined;
  /** Only used for a chain's plan. */
  readonly chain?: ChainRequest;
  /** Called instead of recording that the backup has come back whole. A run records that when it has finished. */
  readonly onProven?: (() => void) | undefined;
  /** Called before dumps are restored, with their components. */
  readonly openProgress?: (components: readonly string[]) => Promise<RestoreProgress>;
}

export interface ChainRequest {
  /** The new data directory. */
  readonly datadir?: string | undefined;
  /** The client's program and the genesis file; default: those of the plan. */
  readonly binary?: string | undefined;
  readonly genesis?: string | undefined;
  /** Also saves the survivors' newer blocks beside the plan, and imports them. */
  readonly takesSurvivors?: boolean;
  /** Stops before the import, as a dry run does. */
  readonly checksOnly?: boolean;
  readonly accept?: readonly ChainHazard[] | undefined;
}

export interface RestoreProgress {
  readonly onStep: (step: RestoreStep) => void;
  /** Closes the progress display. May be called more than once. */
  readonly close: () => Promise<void>;
}

export interface Operation<Job> {
  /** Runs the checks of `apply`, and changes nothing. */
  readonly preview: (job: Job) => Promise<ApplyResult>;
  readonly apply: (job: Job) => Promise<ApplyResult>;
}

/** One way to restore. Each function runs its own safety checks, in the order that its target needs. */
export interface RestoreTarget<Job> extends Operation<Job> {
  readonly undo: Operation<Job> | { readonly whyNot: string; readonly remedy: string };
}

/** What every target needs to restore a set. */
export interface SetJob {
  readonly ctx: Context;
  readonly plan: RestorePlan;
  readonly request: ApplyRequest;
  readonly prepared: PreparedNode;
  readonly options: ApplyOptions;
  /** For the records that block backups during and after a restore. */
  readonly guard: GuardContext;
  /** Undefined if nobody has confirmed that the old node is stopped. */
  readonly statement: Statement | undefined;
}
