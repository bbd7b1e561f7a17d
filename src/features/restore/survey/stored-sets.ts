import { getKindOfArtifact } from '../../../core/kinds/kinds.ts';
import type { ComponentName } from '../../../core/names.ts';
import {
  ACCEPTABLE_HAZARDS,
  type AcceptableHazard,
  type ChooseSetOptions,
  describeDamage,
  listObjections,
  listWaivedAgeHazards,
} from '../../../core/restore/choose-set.ts';
import type { Part, State } from '../../../core/restore/fit.ts';
import type { RdsLocation } from '../../../core/restore/other-region.ts';
import { isExemptFromAgeLimit } from '../../../core/restore/set-age.ts';
import type { Invariant } from '../../../core/sets/positions.ts';
import type { EndReceipt } from '../../../core/sets/receipts.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { toRecordedPosition } from '../../../vault/manifests.ts';
import type { Backup } from '../../../vault/sets/catalogue.ts';
import { type CandidateOptions, openCandidates } from './candidates.ts';

export interface SurveyOptions extends CandidateOptions {
  readonly accept: readonly AcceptableHazard[];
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
  readonly component: ComponentName;
}

interface Accepted {
  readonly hazard: AcceptableHazard;
  readonly why: string;
}

export interface AssessedParts {
  readonly parts: readonly Part[];
  /** By set: the hazards that the operator has accepted, or that are waived. */
  readonly accepted: ReadonlyMap<string, readonly Accepted[]>;
  /** By part: the hazards that the operator could accept to make more sets usable. */
  readonly acceptable: ReadonlyMap<string, readonly AcceptableHazard[]>;
  /** The pairs of database and set, as `<part id> <set id>`, that are exempt from the age limit for restores. */
  readonly ageless: ReadonlySet<string>;
}

/** Adds one state per set of its node to each part, newest first, with any objections to restoring it. */
export function addCandidateStatesFromSets(
  partsWithoutStates: readonly PartWithoutSetStates[],
  setsByNode: ReadonlyMap<string, readonly Backup[]>,
  options: SurveyOptions & { readonly laws: readonly Invariant[]; readonly lost: ReadonlySet<string> },
): AssessedParts {
  const { accept, now, to, laws: invariants, lost } = options;
  const listNodeSetsNewestFirst = ({ node }: Part) => (setsByNode.get(node) ?? []).toReversed();
  const unassessed = partsWithoutStates.map((part) => ({
    ...part,
    states: listNodeSetsNewestFirst(part).map((set) => toCandidateState(set, part)),
  }));
  const accepted = new Map<string, readonly Accepted[]>();
  const acceptable = new Map<string, readonly AcceptableHazard[]>();
  const ageless = new Set<string>();
  const assessSet = (part: PartWithoutSetStates, set: Backup): State => {
    const state = toCandidateState(set, part);
    const { id } = set;
    const candidate = {
      ...set,
      isAgeless: !part.isOwnLimit && isExemptFromAgeLimit(part, state, { parts: unassessed, laws: invariants, lost }),
    };
    const criteria = { now, policy: part.policy, ...(to && { to }) };
    const found = listObjections(candidate, criteria);
    const allowed = found.flatMap(({ hazard, why }) =>
      accept.filter((each) => each === hazard).map((each) => ({ hazard: each, why })),
    );
    const against = found.filter(({ hazard }) => !allowed.some((each) => each.hazard === hazard));
    const all = [...(accepted.get(id) ?? []), ...allowed, ...listWaivedAgeHazards(candidate, criteria)];
    accepted.set(id, [...new Map(all.map((each) => [each.hazard, each])).values()]);
    if (candidate.isAgeless) ageless.add(`${part.id} ${id}`);
    if (against.length === 0) return state;
    const hazards = ACCEPTABLE_HAZARDS.filter((each) => against.some(({ hazard }) => hazard === each));
    if (hazards.length === against.length)
      acceptable.set(part.id, [...new Set([...(acceptable.get(part.id) ?? []), ...hazards])]);
    return { ...state, against: against.map(({ why }) => why).join('; ') };
  };
  const parts = partsWithoutStates.map((part): Part => {
    const { component: _component, policy: _policy, isOwnLimit: _isOwnLimit, ...rest } = part;
    const states = [...part.states, ...listNodeSetsNewestFirst(part).map((set) => assessSet(part, set))];
    return { ...rest, states, acceptsUnconfirmed: accept.includes('unproven') };
  });
  return { parts, accepted, acceptable, ageless };
}

function toCandidateState(candidate: Backup, { component, role }: PartWithoutSetStates): State {
  const choice = { kind: 'set', set: candidate.id } as const;
  const end = findEndReceipt(candidate, component);
  if (end === undefined) return { choice, at: Date.parse(candidate.sealedAt) || 0, against: `it has no ${component}` };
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
