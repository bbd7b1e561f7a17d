import {
  chooseConsistentRestoreStates,
  type Decided,
  listUnreadPartsNeededForDecision,
} from '#core/restore/choose-states.ts';
import type { Part } from '#core/restore/fit.ts';
import { listIdsSourcesFirst } from '#core/restore/network-plan.ts';
import { explainNoSafeSet, type Verdict } from '#core/restore/objections.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { toColdError } from '#vault/access/cold.ts';
import type { Backup } from '#vault/sets/catalogue.ts';
import { assertKnownSigner } from '../shared/errors.ts';
import { type AssessedPart, addCandidateStatesFromSets, type RecoverySurvey } from '../survey/stored-sets.ts';
import { PositionUnread } from '../survey/survey-parts.ts';
import { findColdCandidate } from './cold-backups.ts';
import type { ChosenSet } from './plan-survey.ts';

/** The state that each part goes back to. */
export interface RecoveryChoice extends Decided {
  /** In the order of the decisions. */
  readonly parts: readonly AssessedPart[];
  /** What to restore, sources first. None if some part must be rebuilt, unless the user has accepted that. */
  readonly sets: readonly ChosenSet[];
}

const INSPECT_CONCURRENCY = 4;

/**
 * Chooses a state for each part, reads the costly facts of the chosen sets, and chooses again until all of them pass.
 * Finding damage during the restore would leave a network half restored. Rejects with `PositionUnread`, and for a whole
 * node with `NoSafeSet`, or with `SignerUnknown` if only a public key is missing. `assertSet` may refuse a choice before
 * its costly facts are read.
 */
export async function chooseRecovery(
  survey: RecoverySurvey,
  assertSet?: (chosen: ChosenSet) => Promise<void>,
): Promise<RecoveryChoice> {
  const { laws, unread = new Map<string, string>(), repairs = {} } = survey;
  const inspected = new Map<string, Backup>();
  const toKey = (part: Part, set: Backup) => `${part.id} ${set.id}`;
  for (;;) {
    const parts = addCandidateStatesFromSets(survey, (part, set) => inspected.get(toKey(part, set)) ?? set);
    const decided = chooseConsistentRestoreStates(survey.addPoints?.(parts) ?? parts, laws, Object.keys(repairs));
    if (await survey.readMore?.(decided)) continue;

    const [missed] = listUnreadPartsNeededForDecision(decided.decisions, laws, new Set(unread.keys()));
    if (missed !== undefined) throw new PositionUnread(missed, unread.get(missed) ?? '');
    if (!decided.fits) await assertRepairable(parts, survey);
    const restored = decided.fits || survey.withRepairs === true ? listRestoredParts(parts, decided) : [];
    const unseen = restored.filter(({ part, backup }) => !inspected.has(toKey(part, backup)));
    const sets = groupBySet(restored, survey);
    if (unseen.length === 0) return { ...decided, parts, sets };

    if (assertSet !== undefined) await mapConcurrent(sets, assertSet);
    const inspect = async ({ part, backup }: RestoredPart) =>
      inspected.set(toKey(part, backup), await survey.inspect(backup, part));
    await mapConcurrent(unseen, inspect, INSPECT_CONCURRENCY);
  }
}

/** A database can be rebuilt from the others, but a whole node cannot. */
async function assertRepairable(parts: readonly AssessedPart[], survey: RecoverySurvey): Promise<void> {
  const { vault, set: named } = survey.options;
  const whole = parts.find(({ component }) => component === undefined);
  if (whole === undefined) return assertNoThawNeeded(parts, survey);

  for (const { id, backup } of whole.verdicts)
    if (id === (named ?? id)) assertKnownSigner(`backup ${id}`, backup.findings);

  const wanted = whole.verdicts.filter(({ id }) => id === (named ?? id));
  throw explainNoSafeSet(whole.verdicts, named, (await findColdCandidate(vault, wanted))?.remedy);
}

/** Rebuilding a database loses data, so it is not proposed if the only obstacle is cold storage. */
async function assertNoThawNeeded(parts: readonly AssessedPart[], survey: RecoverySurvey): Promise<void> {
  if (survey.withRepairs === true) return;

  const stranded = parts.filter(
    ({ id, verdicts }) => survey.lost.has(id) && verdicts.every(({ why }) => why.length > 0),
  );
  const found = await mapConcurrent(stranded, ({ verdicts }) => findColdCandidate(survey.options.vault, verdicts));
  const cold = toColdError(
    survey.options.vault,
    found.flatMap((each) => each?.objects ?? []),
  );
  if (cold !== undefined) throw cold;
}

/** A part that comes from a set, or that takes the settings for its restore by log from one. */
interface RestoredPart extends Omit<ChosenSet, 'fitting'> {
  readonly part: AssessedPart;
}

function listRestoredParts(parts: readonly AssessedPart[], { decisions }: Decided): RestoredPart[] {
  return decisions.flatMap(({ choice, rejected }, index) => {
    const part = parts[index];
    const findVerdict = (set: string | undefined): Verdict<Backup> | undefined =>
      part?.verdicts.find(({ id }) => id === set);
    const chosen = 'set' in choice ? findVerdict(choice.set) : undefined;
    if (part === undefined || chosen === undefined) return [];
    const passedOver = rejected.flatMap(({ choice: other, why }) => {
      const verdict = other.kind === 'set' ? findVerdict(other.set) : undefined;
      // A set without faults of its own does not fit with the other parts.
      return verdict?.why.length === 0 ? { ...verdict, why: [why] } : (verdict ?? []);
    });
    return { part, backup: chosen.backup, accepted: chosen.accepted, byLog: choice.kind === 'time', passedOver };
  });
}

/** A node gets one plan for each of its chosen sets, and one for its points in time. */
function groupBySet(restored: readonly RestoredPart[], { parts, laws }: RecoverySurvey): ChosenSet[] {
  const sets = new Map<string, ChosenSet>();
  for (const id of listIdsSourcesFirst(parts, laws))
    for (const { part, ...chosen } of restored.filter((each) => each.part.id === id)) {
      const key = `${chosen.backup.id} ${chosen.byLog}`;
      const first: ChosenSet = sets.get(key) ?? chosen;
      const accepted = new Map([...first.accepted, ...chosen.accepted].map((each) => [each.hazard, each]));
      const fitting = part.component && [...(first.fitting ?? []), part.component];
      sets.set(key, { ...first, accepted: [...accepted.values()], fitting });
    }
  return [...sets.values()];
}
