import type { DatabaseOrFailoverPlan, LedgerNeeds } from '#features/restore/contracts/ledger.ts';
import type { StepSource } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listAppNotices } from './app-losses.ts';
import { buildReadingSteps, listReadingNotices, noteAppOffsets } from './app-reading.ts';
import { listParticipantApps, restoresParticipant } from './apps.ts';
import { checkCantonVersion } from './canton-version.ts';
import { findEarlierSuspension } from './earlier-suspension.ts';
import {
  buildResumeSteps,
  buildSuspendSteps,
  decideSuspension,
  listPruningTasks,
  type PrunedParticipant,
} from './pruning.ts';
import { assessPruningWindow } from './pruning-window.ts';
import { checkRejoining } from './refusals.ts';

/** What a Canton node needs besides its data. */
export async function buildCantonNeeds(
  source: StepSource,
  node: RecoveredNode,
  plan: DatabaseOrFailoverPlan,
): Promise<LedgerNeeds> {
  const needs = await buildParticipantNeeds(source, node, plan, { isScheduleSetByApp: false });
  const holdsAppsBack = node.control?.split !== undefined;
  if (holdsAppsBack || !restoresParticipant(node)) return needs;

  const message = `Until ${node.name} has caught up, it can accept a command a second time, and so repeat a payment. The recovery does not keep its apps stopped, so before the start, stop those that retry commands. ${WHEN_TO_SUBMIT}`;
  return { ...needs, notices: [...needs.notices, { code: 'DUPLICATE_PAYMENTS', node: node.name, message }] };
}

export const WHEN_TO_SUBMIT = 'They may continue after the recovery, unless its result tells you to wait.';

/** What the participants of a node and their apps need, with or without Splice. */
export async function buildParticipantNeeds(
  source: StepSource,
  node: RecoveredNode,
  plan: DatabaseOrFailoverPlan,
  { isScheduleSetByApp }: { readonly isScheduleSetByApp: boolean },
): Promise<LedgerNeeds> {
  const checksOnly = source.checksOnly === true;
  const groups = listParticipantApps(node);
  const notices = await listAppNotices(source, node, plan);
  const pruned: PrunedParticipant[] = [];

  for (const group of groups) {
    const { component } = group.participant;
    const { notice, isScheduleExpected } = await assessPruningWindow(source, plan, node, group, isScheduleSetByApp);
    if (notice !== undefined) notices.push(notice);
    if (group.apps.length === 0) continue;

    const isWindowPassed = notice?.code === 'PRUNING_WINDOW_PASSED';
    const earlier = await findEarlierSuspension(source, plan, node, component);
    if (!isWindowPassed && earlier === undefined) continue;

    const id = `${node.name}/${component}`;
    const name = groups.length === 1 ? node.name : `${node.name}-${component}`;
    pruned.push({
      ...group,
      node,
      id,
      name,
      isSetByApp: isScheduleSetByApp,
      isScheduleExpected,
      isWindowPassed,
      earlier,
    });
  }

  const canton = await checkCantonVersion(source, node);
  const rejoining = await checkRejoining(source, node, plan);
  return {
    facts: canton.facts,
    notices: [...rejoining.notices, ...notices],
    version: [...rejoining.version, ...canton.version],
    databases: [],
    noteRestored: async (run) => {
      await noteAppOffsets(run, node);
      for (const each of pruned) await decideSuspension(run, each);
    },
    beforeStart: pruned.flatMap((each) => (each.isWindowPassed ? buildSuspendSteps(each, checksOnly) : [])),
    readiness: [...buildReadingSteps(node, checksOnly), ...pruned.flatMap(buildResumeSteps)],
    listFindings: async (run) => {
      const tasks = await mapConcurrent(pruned, (each) => listPruningTasks(run, each));
      return { notices: [...listReadingNotices(run, node), ...tasks.flat()] };
    },
  };
}
