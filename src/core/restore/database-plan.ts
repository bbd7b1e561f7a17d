import type { NodeName } from '../names.ts';
import { type ChosenPart, listRestoredParts, type NetworkPlan, type PlanPart } from './network-plan.ts';
import type { RestorePlan } from './plan.ts';
import { type PlanNotice } from './plan-notices.ts';

/** The plan for one backup of a node, and its file. */
export interface PlanFile {
  readonly plan: RestorePlan;
  readonly file: string;
}

type NetworkFields = Pick<NetworkPlan, 'createdAt' | 'vault' | 'network' | 'parts' | 'waits' | 'cautions' | 'loses'>;

/** What a recovery of databases does. A single node is a network with one node. Steps, checks and outlines read only this. */
export interface DatabasePlan extends NetworkFields {
  readonly file: string;
  /** The content of `file`, which records name by its digest. */
  readonly stored: RestorePlan | NetworkPlan;
  /** Set if the plan was made for this node, and not for a list of lost databases. `parts` then has none that stay. */
  readonly node: NodeName | undefined;
  /** In the order in which they are restored. Servers that come from their archived logs have none. */
  readonly restores: readonly PlanFile[];
  readonly recoveries: NonNullable<NetworkPlan['recoveries']>;
  readonly foreseen: NonNullable<NetworkPlan['foreseen']>;
  readonly outside: NonNullable<NetworkPlan['outside']>;
  readonly servers: NetworkPlan['servers'];
  /** The command that compares all positions, if the plan has it. */
  readonly check: string | undefined;
  /** This is one file of a network's plan, so it does not show which other nodes go back. */
  readonly isPartial: boolean;
  readonly advice: readonly PlanNotice[];
}

export const hasDatabases = (plan: { readonly format: string }): plan is RestorePlan | NetworkPlan =>
  plan.format === 'ledgerhold/restore-plan/1' || plan.format === 'ledgerhold/network-restore-plan/1';

/** None for a chain or a failover. */
export const listPartsOfAnyPlan = (plan: { readonly format: string }): ChosenPart[] =>
  hasDatabases(plan) ? listRestoredParts(plan) : [];

export function toPlanOfNode({ plan, file }: PlanFile): DatabasePlan {
  const { createdAt, vault, network, node, loses, advice, foreseen = [], outside = [] } = plan;
  const parts = listRestoredParts(plan).map((part) => ({ ...part, lost: true, rejected: [] }) as PlanPart);

  return {
    file,
    stored: plan,
    createdAt,
    vault,
    network,
    node,
    parts,
    restores: [{ plan, file }],
    recoveries: [],
    servers: undefined,
    check: undefined,
    isPartial: plan.partOf !== undefined,
    foreseen,
    outside,
    waits: [],
    cautions: [],
    loses,
    advice,
  };
}

export function toPlanOfNetwork(plan: NetworkPlan, file: string, restores: readonly PlanFile[]): DatabasePlan {
  const { createdAt, vault, network, parts, servers, check, waits, cautions, loses } = plan;
  const { recoveries = [], foreseen = [], outside = [] } = plan;
  const advice = new Map(restores.flatMap((each) => each.plan.advice).map((each) => [each.message, each]));

  return {
    file,
    stored: plan,
    createdAt,
    vault,
    network,
    node: undefined,
    parts,
    restores,
    recoveries,
    servers,
    check,
    isPartial: false,
    foreseen,
    outside,
    waits,
    cautions,
    loses,
    advice: [...advice.values()],
  };
}
