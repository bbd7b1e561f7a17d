import { getKindOfArtifact } from '../../../core/kinds/kinds.ts';
import type { ComponentName } from '../../../core/names.ts';
import type { Part, State } from '../../../core/restore/fit.ts';
import {
  type AcceptableHazard,
  type ChooseSetOptions,
  describeDamage,
  type Verdict,
  weighSets,
} from '../../../core/restore/objections.ts';
import type { RdsLocation } from '../../../core/restore/other-region.ts';
import { isExemptFromAgeLimit } from '../../../core/restore/set-age.ts';
import type { Invariant } from '../../../core/sets/positions.ts';
import type { EndReceipt } from '../../../core/sets/receipts.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { toRecordedPosition } from '../../../vault/logs/manifests.ts';
import type { Backup } from '../../../vault/sets/catalogue.ts';
import { type CandidateOptions, openCandidates } from './candidates.ts';

export interface SurveyOptions extends CandidateOptions {
  readonly accept: readonly AcceptableHazard[];
  /** The id of the only set that may be chosen. */
  readonly set?: string | undefined;
}

/** The sets of these nodes, oldest first. Of the expired ones, at least those that say something about the others. */
export async function readStoredSets(
  nodes: ReadonlySet<string>,
  options: SurveyOptions,
  place: RdsLocation | undefined,
): Promise<ReadonlyMap<string, readonly Backup[]>> {
  const readSetsOfNode = async (node: string) => {
    const candidates = openCandidates(node, { ...options, place });
    return [node, await mapConcurrent(await candidates.read({ others: 'history' }), candidates.lookOutside)] as const;
  };
  return new Map(await mapConcurrent(nodes, readSetsOfNode, NODE_CONCURRENCY));
}

const NODE_CONCURRENCY = 8;

/** A damaged set is not chosen, so its receipts do not count. */
export const findEndReceipt = (backup: Backup, component: string): EndReceipt | undefined =>
  describeDamage(backup) === undefined ? backup.status.receipts.get(component) : undefined;

export interface AgeLimit {
  readonly policy: ChooseSetOptions['policy'];
  /** True if the limit is from the config, not the protocol's default. */
  readonly isOwnLimit: boolean;
}

/** A part before the states of its sets are added. */
export interface PartWithoutSetStates extends Part, AgeLimit {
  /** Absent for a node that goes back as a whole. */
  readonly component?: ComponentName;
}

/** What was read about some parts and their backups. */
export interface PartSurvey {
  readonly parts: readonly PartWithoutSetStates[];
  /** By node, oldest first. */
  readonly backups: ReadonlyMap<string, readonly Backup[]>;
  readonly laws: readonly Invariant[];
  /** The ids of the parts that cannot stay as they are. */
  readonly lost: ReadonlySet<string>;
  readonly options: SurveyOptions;
}

/** What a recovery chooses from. */
export interface RecoverySurvey extends PartSurvey {
  /** Adds the costly facts to a set that was chosen for a part. */
  inspect(backup: Backup, part: PartWithoutSetStates): Promise<Backup>;
  /** Parts that survive and whose position cannot be read, and why. They cannot be chosen as they are. */
  readonly unread?: ReadonlyMap<string, string>;
  /** Adds the points in time of a restore by transaction logs to the parts' states. */
  readonly addPoints?: (parts: readonly Part[]) => readonly Part[];
  /** How to rebuild a component that no set fits, by role, from the cheapest on. */
  readonly repairs?: Readonly<Record<string, string>>;
  /** Whether to restore the other parts even if some must be rebuilt. */
  readonly withRepairs?: boolean;
}

export interface AssessedPart extends PartWithoutSetStates {
  /** One for each set of its node, newest first. */
  readonly verdicts: readonly Verdict<Backup>[];
}

/**
 * Adds one state per set of its node to each part, newest first, with any objections to restoring it. `getKnown` gives a
 * set with all that was found out about it for this part.
 */
export function addCandidateStatesFromSets(
  { parts, backups, laws, lost, options }: PartSurvey,
  getKnown: (part: Part, set: Backup) => Backup = (_, set) => set,
): AssessedPart[] {
  const { accept, now, to, set: named } = options;
  const listSets = ({ node }: Part) => (backups.get(node) ?? []).toReversed();
  const unassessed = parts.map((part) => ({
    ...part,
    states: listSets(part).map((set) => toCandidateState(set, part)),
  }));
  return parts.map((part) => {
    const isExempt = (set: Backup) =>
      !part.isOwnLimit && isExemptFromAgeLimit(part, toCandidateState(set, part), { parts: unassessed, laws, lost });
    const sets = listSets(part).map((set) => ({ ...getKnown(part, set), isAgeless: set.isAgeless ?? isExempt(set) }));
    const verdicts = weighSets(sets, { now, policy: part.policy, accept, to, set: named });
    const states = listSets(part).map((set, index): State => {
      const why = verdicts[index]?.why ?? [];
      return { ...toCandidateState(set, part), ...(why.length > 0 && { against: why.join('; ') }) };
    });
    return { ...part, verdicts, states: [...part.states, ...states], acceptsUnconfirmed: accept.includes('unproven') };
  });
}

function toCandidateState(candidate: Backup, { component, role }: PartWithoutSetStates): State {
  const choice = { kind: 'set', set: candidate.id } as const;
  const sealed = { choice, at: Date.parse(candidate.sealedAt) || 0 };
  if (component === undefined) return sealed;
  const end = findEndReceipt(candidate, component);
  if (end === undefined) return { ...sealed, against: `it has no ${component}` };
  const { reading, inSnapshot } = toRecordedPosition({ component, role }, end);
  return {
    choice,
    at: Date.parse(end.startedAt),
    until: Date.parse(end.endedAt),
    snapshot: end.physical?.id ?? end.artifacts.find((each) => getKindOfArtifact(each).keptBy === 'aws')?.sha256,
    // A physical backup's reading is only a lower limit.
    ...(inSnapshot !== true && end.physical === undefined && { reading }),
  };
}
