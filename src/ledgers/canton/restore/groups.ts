import type { ConstrainedChoice, GroupCaution, GroupRules, GroupSteps } from '#features/restore/contracts/groups.ts';
import type { PlanSurvey } from '#features/restore/plan/plan-survey.ts';
import { holdLaterNodes } from '#features/restore/steps/stay-down.ts';
import { describeAmbiguousOrderers, describeQuorumOutlook } from './plan/sequencers/cautions.ts';
import { chooseWithQuorums, listPeerHelp, type QuorumChoice } from './plan/sequencers/choose.ts';
import { listSynchronizerCautions, readSynchronizerParts, type SynchronizerSurvey } from './plan/synchronizers.ts';
import { assertNotExcluded } from './refusals.ts';
import { addAgreements, buildSequencerSteps, describeRejections, surroundStart } from './steps/sequencers/steps.ts';
import { resolveSynchronizers } from './steps/sequencers/synchronizers.ts';
import { describeLostVetting } from './steps/start.ts';
import { listLoneOrderers } from './survey/lone-orderers.ts';
import { canCatchUpFromPeers, listAmbiguousOrderers, readSynchronizers } from './survey/sequencers.ts';

/** A group is a synchronizer. Its members are the sequencers, and their companions the orderers. */
export const synchronizerRules: GroupRules = {
  async listMembers(ctx, vault, restored) {
    const sequencers = (await readSynchronizers(ctx, vault, restored)).flatMap((each) => each.sequencers);
    return sequencers.map(({ sequencer, orderer }) => ({ database: sequencer.id, companion: orderer.id }));
  },
  canCatchUpFromPeers,
  listLoneCompanions: listLoneOrderers,

  async choose(given, request, assertSet): Promise<ConstrainedChoice> {
    const survey = await addSynchronizerParts(given);
    const chosen = await chooseWithQuorums(survey, request, assertSet);
    await assertNotExcluded(survey, chosen.choice, request);
    return { choice: chosen.choice, peerHelp: listPeerHelp(chosen), cautions: listCautions(survey, chosen) };
  },

  async buildSteps(source, plan, nodes): Promise<GroupSteps> {
    const synchronizers = await resolveSynchronizers(source, plan, nodes);
    const steps = buildSequencerSteps(synchronizers);
    const beforeStart = holdLaterNodes(steps.beforeStart, nodes, nodes);
    return {
      compare: steps.compare,
      surroundStart: (start) => surroundStart(start, { ...steps, beforeStart }),
      amend: (step) => addAgreements(step, synchronizers),
      after: [...describeLostVetting(nodes), ...describeRejections(synchronizers)],
    };
  },
};

async function addSynchronizerParts(survey: PlanSurvey): Promise<SynchronizerSurvey> {
  const { isOfLogsOnly, configured, databases = [], logs } = survey;
  if (isOfLogsOnly !== true || configured === undefined || logs === undefined) return survey;

  return { ...survey, synchronizerParts: await readSynchronizerParts(configured, databases, logs.points) };
}

function listCautions(survey: SynchronizerSurvey, { choice, outlooks }: QuorumChoice): GroupCaution[] {
  const judged = outlooks.flatMap(({ restored }) => restored.map(({ id }) => id));
  const cautions = [...listSynchronizerCautions(choice, survey, judged), ...outlooks.flatMap(describeQuorumOutlook)];

  if (survey.configured !== undefined && survey.isOfLogsOnly !== true && judged.length === 0)
    cautions.push(...describeAmbiguousOrderers(listAmbiguousOrderers(survey.configured, survey.lost)));
  return cautions;
}
