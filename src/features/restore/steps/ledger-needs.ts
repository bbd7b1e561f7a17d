import type { DatabasePlan } from '#core/restore/database-plan.ts';
import { mergeFindings } from '#core/restore/notices.ts';
import { RESUME_STEP } from '#core/restore/run-record.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { GroupSteps } from '../contracts/groups.ts';
import type { DatabaseOrFailoverPlan, LedgerNeeds } from '../contracts/ledger.ts';
import type { Recovery, Step, StepSource } from '../contracts/recovery.ts';
import type { RecoveredNode } from '../deployment/node.ts';
import { listLedgers } from '../deployment/node.ts';
import { findGroupRules } from '../survey/group-rules.ts';

// How a restore and a failover add what the nodes' ledgers need to their steps.

export async function buildLedgerNeeds(
  source: StepSource,
  plan: DatabaseOrFailoverPlan,
  nodes: readonly RecoveredNode[],
): Promise<LedgerNeeds[]> {
  const build = async (node: RecoveredNode) => (await node.ledger.buildNeeds?.(source, node, plan)) ?? [];
  return (await mapConcurrent(nodes, build)).flat();
}

/** The comparison is the first look at the restored databases, and its notes are stored before anything changes them. */
export function addLedgerNotes(compareSteps: readonly Step[], needs: readonly LedgerNeeds[]): Step[] {
  return compareSteps.map((step): Step => {
    const { id, action } = step;
    if (id !== 'compare' || typeof action !== 'function') return step;

    return {
      ...step,
      action: async (run) => {
        await action(run);
        for (const each of needs) await each.noteRestored(run);
      },
    };
  });
}

/** Puts the waits for the apps after the resumption of backups, and before the closing backups. */
export const addReadinessSteps = (backupSteps: readonly Step[], needs: readonly LedgerNeeds[]): Step[] => [
  ...backupSteps.filter(({ id }) => id === RESUME_STEP),
  ...needs.flatMap(({ readiness }) => readiness),
  ...backupSteps.filter(({ id }) => id !== RESUME_STEP),
];

export const combineFindings =
  (sources: readonly { readonly listFindings?: Recovery['listFindings'] }[]): NonNullable<Recovery['listFindings']> =>
  async (run) =>
    mergeFindings(await mapConcurrent(sources, async (each) => (await each.listFindings?.(run)) ?? { notices: [] }));

const NO_GROUPS: GroupSteps = { compare: [], surroundStart: (start) => start, amend: (step) => step, after: [] };

export async function buildGroupSteps(
  source: StepSource,
  plan: DatabasePlan,
  nodes: readonly RecoveredNode[],
): Promise<GroupSteps> {
  return (await findGroupRules(listLedgers(nodes))?.buildSteps(source, plan, nodes)) ?? NO_GROUPS;
}
