import type { Choice, Part } from '#core/restore/fit.ts';
import { NoSafeSet } from '#core/restore/objections.ts';
import { type PeerHelp, UNSEEN_PEERS } from '#core/restore/peer-help.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import { chooseRecovery, type RecoveryChoice } from '#features/restore/plan/choose.ts';
import type { ChosenSet, PlanSurvey } from '#features/restore/plan/plan-survey.ts';
import { listConfiguredDatabasesWithInvariants } from '#features/restore/survey/parts.ts';
import type { RecoverySurvey } from '#features/restore/survey/stored-sets.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { canJoinSurvivors } from '#protocols/canton/orderer/quorum.ts';
import { describeQuorumProblem } from '#protocols/canton/orderer/quorum-messages.ts';
import type { Backup } from '#vault/sets/catalogue.ts';
import { isAmong, listDatabaseIds, readSurvivors, readSynchronizers } from '../../survey/sequencers.ts';
import { listChosenParts } from '../synchronizers.ts';
import { listPrunedSurvivors, predictQuorum, type QuorumOutlook, type SurveyedSynchronizer } from './outlook.ts';

// The invariants compare two databases at a time, but a rule for sequencers concerns all of them together. So the
// planner chooses, the state that breaks such a rule is ruled out, and the planner chooses again.

export interface QuorumChoice {
  readonly choice: RecoveryChoice;
  readonly outlooks: readonly QuorumOutlook[];
}

/** What the rules for several sequencers change in a survey. */
interface Adjustments {
  /** By the id of each lost sequencer whose members need not go back. */
  readonly peerHelp: ReadonlyMap<string, PeerHelp>;
  /** By part and state: why it is ruled out. */
  readonly refused: ReadonlyMap<string, string>;
}

const toStateKey = (part: string, choice: Choice): string =>
  `${part} ${choice.kind === 'set' ? choice.set : choice.kind}`;

/** Rejects like `chooseRecovery`. If no states keep the rules, it resolves to the newest, whose outlook has the problem. */
export async function chooseWithQuorums(
  survey: PlanSurvey,
  request: RestorePlanRequest,
  assertSet: (chosen: ChosenSet) => Promise<void>,
): Promise<QuorumChoice> {
  const surveyed = await surveySynchronizers(survey);
  if (surveyed.length === 0) return { choice: await chooseRecovery(survey, assertSet), outlooks: [] };

  const arePeersConfirmed = request.accept?.includes(UNSEEN_PEERS) === true;
  const inspected = new Map<string, Backup>();
  const choose = async (adjustments: Adjustments, readsBackups: boolean): Promise<QuorumChoice> => {
    const inspect: RecoverySurvey['inspect'] = async (backup, part) => {
      const key = `${part.id} ${backup.id}`;
      if (readsBackups && !inspected.has(key)) inspected.set(key, await survey.inspect(backup, part));
      return inspected.get(key) ?? backup;
    };
    const choice = await chooseRecovery(
      { ...adjustSurvey(survey, surveyed, adjustments), inspect },
      readsBackups ? assertSet : undefined,
    );
    const parts = listChosenParts(choice, survey);
    return { choice, outlooks: surveyed.map((each) => predictQuorum(each, parts, arePeersConfirmed)) };
  };

  const hopeful = await choose({ peerHelp: assumePeerHelp(surveyed), refused: new Map() }, false);
  let adjustments: Adjustments = { peerHelp: listPeerHelp(hopeful), refused: new Map() };

  // Only the last choice is worth reading every byte of its backups.
  for (let readsBackups = false; ;) {
    const chosen = await choose(adjustments, readsBackups).catch((error: unknown) => {
      if (adjustments.refused.size === 0 || !(error instanceof NoSafeSet)) throw error;
      return undefined;
    });
    if (chosen === undefined || (!chosen.choice.fits && adjustments.refused.size > 0))
      return choose({ ...adjustments, refused: new Map() }, true);

    const next = tighten(adjustments, chosen);
    if (next === undefined && readsBackups) return chosen;
    readsBackups = next === undefined;
    adjustments = next ?? adjustments;
  }
}

async function surveySynchronizers(survey: PlanSurvey): Promise<SurveyedSynchronizer[]> {
  const { configured: ctx, lost, options } = survey;
  if (ctx === undefined || survey.isOfLogsOnly === true) return [];

  // The survey of a whole node names only the node.
  const parts = listConfiguredDatabasesWithInvariants(ctx, lost).filter(
    ({ id, node }) => lost.has(id) || lost.has(node),
  );
  const ids = new Set(parts.map(({ id }) => id));

  return mapConcurrent(await readSynchronizers(ctx, options.vault, ids), async (synchronizer) => ({
    synchronizer,
    live: await readSurvivors(ctx, synchronizer, ids),
  }));
}

/** Whether the survivors suffice depends on the backups, so the first choice is made as if they did. */
const assumePeerHelp = (surveyed: readonly SurveyedSynchronizer[]): Map<string, PeerHelp> =>
  new Map(
    surveyed.flatMap(({ synchronizer: { sequencers, total }, live }) => {
      const lost = sequencers.filter(({ id }) => !live.has(id));
      return canJoinSurvivors(total, lost.length) ? lost.map(({ id }) => [id, 'confirmed'] as const) : [];
    }),
  );

/** By the id of each database, of a sequencer or its orderer, that catches up from its peers. */
export const listPeerHelp = ({ outlooks }: Pick<QuorumChoice, 'outlooks'>): Map<string, PeerHelp> =>
  new Map(
    outlooks.flatMap(({ restored, peerHelp }) =>
      peerHelp === undefined ? [] : restored.flatMap(listDatabaseIds).map((id) => [id, peerHelp] as const),
    ),
  );

function adjustSurvey(
  survey: PlanSurvey,
  surveyed: readonly SurveyedSynchronizer[],
  { peerHelp, refused }: Adjustments,
): RecoverySurvey {
  // If the others suffice, a peer that cannot be read stays as it is.
  const helped = surveyed.map(({ synchronizer }) => synchronizer.sequencers);
  const peers = helped.filter((all) => all.some(({ id }) => peerHelp.has(id))).flat();
  const peerIds = new Set(peers.filter((each) => !isAmong(each, survey.lost)).flatMap(listDatabaseIds));

  const adjustPart = (part: Part): Part => ({
    ...part,
    states: part.states.map((state) => {
      const { choice, against } = state;
      if (choice.kind === 'stay' && peerIds.has(part.id)) return { ...state, against: undefined };

      const help = choice.kind === 'set' ? peerHelp.get(part.id) : state.peerHelp;
      return { ...state, peerHelp: help, against: against ?? refused.get(toStateKey(part.id, choice)) };
    }),
  });
  return {
    ...survey,
    unread: new Map([...(survey.unread ?? [])].filter(([id]) => !peerIds.has(id))),
    addPoints: (parts) => (survey.addPoints?.(parts) ?? parts).map(adjustPart),
  };
}

/** The adjustments for the next choice. Undefined if this one keeps the rules, or if nothing else could. */
function tighten({ peerHelp, refused }: Adjustments, chosen: QuorumChoice): Adjustments | undefined {
  const found = listPeerHelp(chosen);
  const isLost = ([id, help]: readonly [string, PeerHelp]) => ![help, 'seen'].includes(found.get(id) ?? '');
  if ([...peerHelp].some(isLost)) return { peerHelp: new Map([...found].filter(([id]) => peerHelp.has(id))), refused };

  const more = chosen.outlooks.flatMap((outlook) => listRefusals(outlook, chosen.choice));
  if (more.every(([key]) => refused.has(key))) return undefined;
  return { peerHelp, refused: new Map([...refused, ...more]) };
}

function listRefusals(outlook: QuorumOutlook, { decisions }: RecoveryChoice): (readonly [key: string, why: string])[] {
  const { synchronizer, problem } = outlook;
  const reasons = new Map(
    listPrunedSurvivors(outlook).map(({ id }) => [id, 'it has pruned blocks that the restored sequencers need']),
  );
  if (reasons.size === 0 && problem !== undefined) reasons.set(problem.newest.id, describeQuorumProblem(problem));

  return synchronizer.sequencers.flatMap((each) => {
    const why = reasons.get(each.id);
    const ids = [...listDatabaseIds(each), each.sequencer.node];

    return decisions.flatMap(({ part, choice }) =>
      why === undefined || choice.kind === 'repair' || !ids.includes(part.id)
        ? []
        : [[toStateKey(part.id, choice), why] as const],
    );
  });
}
