import type { DatabasePlan } from '#core/restore/database-plan.ts';
import type { PeerHelp } from '#core/restore/peer-help.ts';
import type { Vault } from '#core/vault.ts';
import type { Context } from '../../shared/context.ts';
import type { RecoveredNode } from '../deployment/node.ts';
import type { RecoveryChoice } from '../plan/choose.ts';
import type { ChosenSet, PlanSurvey } from '../plan/plan-survey.ts';
import type { ConfiguredPart } from '../survey/parts.ts';
import type { Step, StepSource } from './recovery.ts';
import type { RestorePlanRequest } from './request.ts';

/**
 * A protocol's invariants compare two databases at a time. These rules concern a whole group, such as the sequencers of
 * a synchronizer. Databases are named by their ids, `<node>/<component>`.
 */
export interface GroupRules {
  /** All members of each group that has a database among `restored`. */
  listMembers(ctx: Context, vault: Vault, restored: ReadonlySet<string>): Promise<GroupMember[]>;
  /** Whether the surviving members have all that `restored` would lose with a backup. */
  canCatchUpFromPeers(ctx: Context, restored: ReadonlySet<string>): Promise<boolean>;
  /** By each companion that no peer could bring up to date: the database at whose point in time it must stop. */
  listLoneCompanions(ctx: Context, parts: readonly ConfiguredPart[]): Promise<Map<string, string>>;
  /** Takes the place of `chooseRecovery`, and rejects like it. */
  choose(
    survey: PlanSurvey,
    request: RestorePlanRequest,
    assertSet: (chosen: ChosenSet) => Promise<void>,
  ): Promise<ConstrainedChoice>;
  buildSteps(source: StepSource, plan: DatabasePlan, nodes: readonly RecoveredNode[]): Promise<GroupSteps>;
}

export interface GroupMember {
  readonly database: string;
  /** A second database of the same process. Equal to `database` if there is none. */
  readonly companion: string;
}

export interface ConstrainedChoice {
  readonly choice: RecoveryChoice;
  /** By each database that catches up from its peers. */
  readonly peerHelp: ReadonlyMap<string, PeerHelp>;
  readonly cautions: readonly GroupCaution[];
}

/** What the operator must know about a restored member. */
export interface GroupCaution {
  /** The id of its database. */
  readonly about: string;
  readonly text: string;
}

/** What the groups add to the steps of a recovery. */
export interface GroupSteps {
  /** When the databases are in place, and the nodes are still down. */
  readonly compare: readonly Step[];
  /** Puts the groups' own steps around the nodes' usual start. */
  surroundStart(start: readonly Step[]): readonly Step[];
  /** Called for each step of the finished list. */
  amend(step: Step): Step;
  /** What is left to know when the ledger moves again. */
  readonly after: readonly string[];
}
