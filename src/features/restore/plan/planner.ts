import type { LoggedServer } from '#core/restore/server-steps.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { describeAmbiguousOrderers, describeQuorumOutlook } from '#ledgers/canton/restore/plan/sequencers/cautions.ts';
import { chooseWithQuorums, listPeerHelp, type QuorumChoice } from '#ledgers/canton/restore/plan/sequencers/choose.ts';
import { listSynchronizerCautions, type SynchronizerCaution } from '#ledgers/canton/restore/plan/synchronizers.ts';
import { listAmbiguousOrderers } from '#ledgers/canton/restore/survey/sequencers.ts';
import type { VaultContext } from '../../shared/context.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { readUnlessVaultLost } from '../shared/unread.ts';
import type { RecoveryChoice } from './choose.ts';
import { warnOfColdBackups } from './cold-backups.ts';
import { listLoggedServers, listPlannedComponents, type PlannedComponent } from './components.ts';
import { assertNoUnchosenFall, listStatesOfServers } from './falls.ts';
import { type PlanFormat, type PlannedSet, type PlanSurvey, planSet, toPlannedState } from './set-plan.ts';

export interface PlannedRecovery extends RecoveryChoice {
  /** One for each of the survey's `databases`. */
  readonly components: readonly PlannedComponent[];
  /** One for each of `sets`. */
  readonly plans: readonly PlannedSet[];
  /** The servers that come from their archived logs. */
  readonly servers: readonly LoggedServer[];
  readonly cautions: readonly SynchronizerCaution[];
}

/**
 * The one planner for databases: it chooses a state for each part of a survey, and builds what restores them. Writes
 * nothing. Rejects like `chooseRecovery`, or with `FallNotAccepted`.
 */
export async function planRecovery(
  ctx: VaultContext,
  request: RestorePlanRequest,
  survey: PlanSurvey,
  format: PlanFormat,
): Promise<PlannedRecovery> {
  const { vault } = survey.options;
  const { choice, outlooks } = await chooseWithQuorums(survey, request, (chosen) =>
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

  const cautions = listCautions(survey, { choice, outlooks });
  for (const { text } of cautions) ctx.report({ type: 'warning', message: text });

  // Plan concurrently, because the servers of each node may hang until the connection times out.
  const peerHelp = listPeerHelp({ outlooks });
  const plans = await mapConcurrent(choice.sets, (chosen) =>
    planSet(ctx, request, { ...chosen, peerHelp }, survey, format),
  );
  return { ...choice, components, plans, servers, cautions };
}

function listCautions(survey: PlanSurvey, { choice, outlooks }: QuorumChoice): SynchronizerCaution[] {
  const judged = outlooks.flatMap(({ restored }) => restored.map(({ id }) => id));
  const cautions = [...listSynchronizerCautions(choice, survey, judged), ...outlooks.flatMap(describeQuorumOutlook)];

  if (survey.configured !== undefined && survey.isOfLogsOnly !== true && judged.length === 0)
    cautions.push(...describeAmbiguousOrderers(listAmbiguousOrderers(survey.configured, survey.lost)));
  return cautions;
}
