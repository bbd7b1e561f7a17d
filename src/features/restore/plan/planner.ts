import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import type { VaultContext } from '../../shared/context.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { listAmbiguousOrderers } from '../survey/sequencers.ts';
import type { RecoveryChoice } from './choose.ts';
import { warnOfColdBackups } from './cold-backups.ts';
import { assertNoUnchosenFall } from './falls.ts';
import { describeAmbiguousOrderers, describeQuorumOutlook } from './sequencers/cautions.ts';
import { chooseWithQuorums, listPeerHelp } from './sequencers/choose.ts';
import { type PlanFormat, type PlannedSet, type PlanSurvey, planSet, toPlannedState } from './set-plan.ts';
import { listSynchronizerCautions, type SynchronizerCaution } from './synchronizers.ts';

export interface PlannedRecovery extends RecoveryChoice {
  /** One for each of `sets`. */
  readonly plans: readonly PlannedSet[];
  readonly cautions: readonly SynchronizerCaution[];
}

/** The one planner, for a node and for a network. Writes nothing. Rejects like `chooseRecovery`. */
export async function planRecovery(
  ctx: VaultContext,
  request: RestorePlanRequest,
  survey: PlanSurvey,
  format: PlanFormat,
): Promise<PlannedRecovery> {
  const { choice, outlooks } = await chooseWithQuorums(survey, request, (chosen) =>
    assertNoUnchosenFall(survey.options.vault, request, toPlannedState(chosen, survey, request)),
  );
  for (const chosen of choice.sets) await warnOfColdBackups(ctx, survey.options.vault, chosen);

  const judged = outlooks.flatMap(({ restored }) => restored.map(({ id }) => id));
  const ambiguous =
    survey.configured && judged.length === 0 ? listAmbiguousOrderers(survey.configured, survey.lost) : [];
  const cautions = [
    ...listSynchronizerCautions(choice, survey, judged),
    ...outlooks.flatMap(describeQuorumOutlook),
    ...describeAmbiguousOrderers(ambiguous),
  ];
  for (const { text } of cautions) ctx.report({ type: 'warning', message: text });

  // Plan concurrently, because the servers of each node may hang until the connection times out.
  const peerHelp = listPeerHelp({ outlooks });
  const plans = await mapConcurrent(choice.sets, (chosen) =>
    planSet(ctx, request, { ...chosen, peerHelp }, survey, format),
  );
  return { ...choice, plans, cautions };
}
