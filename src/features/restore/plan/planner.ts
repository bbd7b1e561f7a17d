import type { LoggedServer } from '#core/restore/server-steps.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { VaultContext } from '../../shared/context.ts';
import type { ConstrainedChoice, GroupCaution } from '../contracts/groups.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { readUnlessVaultLost } from '../shared/unread.ts';
import { listSetProtocols, loadGroupRulesOf } from '../survey/group-rules.ts';
import type { RecoveryChoice } from './choose.ts';
import { chooseRecovery } from './choose.ts';
import { warnOfColdBackups } from './cold-backups.ts';
import { listLoggedServers, listPlannedComponents, type PlannedComponent } from './components.ts';
import { assertNoUnchosenFall, listStatesOfServers } from './falls.ts';
import type { ChosenSet, PlanSurvey } from './plan-survey.ts';
import type { DraftPlan } from './set-plan.ts';
import { planSet, toPlannedState } from './set-plan.ts';

export interface PlannedRecovery extends RecoveryChoice {
  /** One for each of the survey's `databases`. */
  readonly components: readonly PlannedComponent[];
  /** One for each of `sets`. */
  readonly plans: readonly DraftPlan[];
  /** The servers that come from their archived logs. */
  readonly servers: readonly LoggedServer[];
  readonly cautions: readonly GroupCaution[];
}

/**
 * The one planner for databases: it chooses a state for each part of a survey, and builds what restores them. Writes
 * nothing. Rejects like `chooseRecovery`, or with `FallNotAccepted`.
 */
export async function planRecovery(
  ctx: VaultContext,
  request: RestorePlanRequest,
  survey: PlanSurvey,
): Promise<PlannedRecovery> {
  const { vault } = survey.options;
  const { choice, peerHelp, cautions } = await choose(ctx, survey, request, (chosen) =>
    assertNoUnchosenFall(vault, request, toPlannedState(chosen, survey, request)),
  );
  const components = listPlannedComponents(survey, choice);
  const servers = listLoggedServers(survey, choice);

  // A log restores a server without the vault, which may have been lost with it.
  for (const state of listStatesOfServers(components, servers))
    await readUnlessVaultLost(
      () => vault,
      () => assertNoUnchosenFall(vault, request, state),
    );
  for (const chosen of choice.sets) await warnOfColdBackups(ctx, vault, chosen);

  for (const { text } of cautions) ctx.report({ type: 'warning', message: text });

  // Plan concurrently, because the servers of each node may hang until the connection times out.
  const plans = await mapConcurrent(choice.sets, (chosen) => planSet(ctx, request, { ...chosen, peerHelp }, survey));
  return { ...choice, components, plans, servers, cautions };
}

async function choose(
  ctx: VaultContext,
  survey: PlanSurvey,
  request: RestorePlanRequest,
  assertSet: (chosen: ChosenSet) => Promise<void>,
): Promise<ConstrainedChoice> {
  const configured = survey.configured === undefined ? [] : listSetProtocols(survey.configured);
  const stored = [...survey.backups.values()].flat().flatMap(({ status }) => status.manifest?.protocol ?? []);
  // If no backup was readable so far, the survey may yet read one of any ledger.
  const isKnown = stored.length > 0 || survey.isOfLogsOnly === true;
  const groups = await loadGroupRulesOf(ctx, isKnown ? [...configured, ...stored] : undefined);
  if (groups !== undefined) return groups.choose(survey, request, assertSet);

  return { choice: await chooseRecovery(survey, assertSet), peerHelp: new Map(), cautions: [] };
}
