import { LedgerholdError } from '../errors.ts';
import type { Verdict } from '../sets/positions.ts';
import { AGE_EXEMPTION_REASON, describeAgeAndLimit } from './set-age.ts';

/** What `chooseSetToRestore` needs to know about a set. */
export interface Candidate {
  /** `<node>/<seq>`. */
  readonly id: string;
  readonly seq: number;
  /** ISO 8601, UTC. */
  readonly sealedAt: string;
  /** When the first capture started, if known: the state may be as old as this. ISO 8601, UTC. */
  readonly takenAt?: string;
  readonly verdict: Verdict['status'];
  /** Whether retention has removed the set's artifacts. */
  readonly expired: boolean;
  /** Keys that the manifest cites, but that the vault does not have. */
  readonly missing: readonly string[];
  /** Components whose snapshots are in another account or Region than the databases, and have no copy there. */
  readonly uncopied?: readonly string[];
  /** Describes each of its RDS snapshots that no longer exists. */
  readonly goneSnapshots?: readonly string[];
  /** Likewise for volume snapshots. The user can accept them as `unproven`, because a new cluster may import them. */
  readonly goneVolumes?: readonly string[];
  /** Describes the damage, if the set is damaged. The other fields are then ignored. */
  readonly damage?: string;
  /** Why a restore would probably fail, such as a failed restore test. The user can accept it as `unproven`. */
  readonly doubts?: readonly string[];
  /** Conflicts with the sets of other nodes. Such a set is chosen only by name, or if every set has conflicts. */
  readonly conflicts?: readonly string[];
  /** Whether the set is exempt from the age limit. */
  readonly isAgeless?: boolean;
}

/** Reasons against restoring a set. The user can accept only the first two. */
type Hazard = 'unproven' | 'old' | 'damaged' | 'violated' | 'expired' | 'incomplete' | 'too-new' | 'absent';
export const ACCEPTABLE_HAZARDS = ['unproven', 'old'] as const satisfies readonly Hazard[];
export type AcceptableHazard = (typeof ACCEPTABLE_HAZARDS)[number];

interface Objection {
  readonly hazard: Hazard;
  /** The objection in one sentence for the user, including the offending value. */
  readonly why: string;
}

export interface ChooseSetOptions {
  readonly now: Date;
  /** From the protocol: a node restored from an older set cannot join the network again. */
  readonly policy: { readonly maxAgeDays: number; readonly maxAgeReason: string };
  /** Consider only sets that were sealed at or before this time. */
  readonly to?: Date;
  /** Only the set with this id. */
  readonly set?: string;
  /** Hazards that the user has accepted for `set`. Ignored without `set`. */
  readonly accept?: readonly AcceptableHazard[];
}

export type SetChoice<C extends Candidate> =
  | {
      readonly ok: true;
      readonly chosen: C;
      /** Accepted hazards that this set has. */
      readonly accepted: readonly Objection[];
      readonly passedOver: readonly PassedOver[];
    }
  | {
      readonly ok: false;
      readonly hazards: readonly Objection[];
      readonly passedOver: readonly PassedOver[];
      /** The newest set whose hazards can all be accepted, and those hazards. */
      readonly nearest?: Acceptance;
    };

/** The hazards that the user must accept to restore a set. */
interface Acceptance {
  readonly id: string;
  readonly accept: readonly AcceptableHazard[];
}

/** A newer set, and why it was not chosen. */
export interface PassedOver {
  readonly id: string;
  readonly why: readonly string[];
}

/**
 * Chooses the newest set without hazards, preferring one without conflicts. If a set is named, chooses that one unless
 * it has hazards that were not accepted.
 */
export function chooseSetToRestore<C extends Candidate>(
  candidates: readonly C[],
  options: ChooseSetOptions,
): SetChoice<C> {
  const newestFirst = candidates.toSorted((a, b) => b.seq - a.seq);
  if (options.set !== undefined) return chooseNamedSet(newestFirst, options.set, options);
  const fitting = chooseNewestSetWithoutObjections(newestFirst, options, true);
  return fitting.ok ? fitting : chooseNewestSetWithoutObjections(newestFirst, options, false);
}

function chooseNewestSetWithoutObjections<C extends Candidate>(
  newestFirst: readonly C[],
  options: ChooseSetOptions,
  rejectConflicts: boolean,
): SetChoice<C> {
  const passedOver: PassedOver[] = [];
  let nearest: Acceptance | undefined;
  for (const candidate of newestFirst) {
    const against = listObjections(candidate, options);
    const conflicts = rejectConflicts ? (candidate.conflicts ?? []) : [];
    if (against.length + conflicts.length === 0) {
      return { ok: true, chosen: candidate, accepted: listWaivedAgeHazards(candidate, options), passedOver };
    }
    nearest ??= findHazardsUserMustAccept(candidate.id, against);
    passedOver.push({ id: candidate.id, why: [...against.map(({ why }) => why), ...conflicts] });
  }
  const why = passedOver.length === 0 ? 'there is no backup' : 'every backup has a problem';
  return { ok: false, hazards: [{ hazard: 'absent', why }], passedOver, ...(nearest && { nearest }) };
}

/** Returns what the user must accept to restore the set, or undefined if one of its hazards cannot be accepted. */
function findHazardsUserMustAccept(setId: string, objections: readonly Objection[]): Acceptance | undefined {
  const accept = ACCEPTABLE_HAZARDS.filter((each) => objections.some(({ hazard }) => hazard === each));
  return accept.length > 0 && accept.length === objections.length ? { id: setId, accept } : undefined;
}

function chooseNamedSet<C extends Candidate>(
  newestFirst: readonly C[],
  requestedSetId: string,
  options: ChooseSetOptions,
): SetChoice<C> {
  const chosen = newestFirst.find(({ id }) => id === requestedSetId);
  if (chosen === undefined) {
    return { ok: false, hazards: [{ hazard: 'absent', why: `there is no backup ${requestedSetId}` }], passedOver: [] };
  }
  const passedOver = newestFirst
    .filter(({ seq }) => seq > chosen.seq)
    .map((newer) => ({ id: newer.id, why: explainSkippedSet(newer, requestedSetId, options) }));
  const against = listObjections(chosen, options);
  const accept: readonly Hazard[] = options.accept ?? [];
  const hazards = against.filter(({ hazard }) => !accept.includes(hazard));
  if (hazards.length === 0)
    return { ok: true, chosen, accepted: [...against, ...listWaivedAgeHazards(chosen, options)], passedOver };
  const nearest = findHazardsUserMustAccept(requestedSetId, against);
  return { ok: false, hazards, passedOver, ...(nearest && { nearest }) };
}

function explainSkippedSet(newerSet: Candidate, requestedSetId: string, options: ChooseSetOptions): readonly string[] {
  const against = [...listObjections(newerSet, options).map(({ why }) => why), ...(newerSet.conflicts ?? [])];
  return against.length === 0 ? [`it has no problem, but ${requestedSetId} was named`] : against;
}

const HOUR_MS = 3_600_000;

/** All reasons against restoring a set now. */
export function listObjections(set: Candidate, { now, to, policy }: ChooseSetOptions): readonly Objection[] {
  if (set.damage !== undefined) return [{ hazard: 'damaged', why: set.damage }];
  const found: Objection[] = [];
  const addObjection = (hazard: Hazard, why: string) => found.push({ hazard, why });
  if (set.expired) addObjection('expired', 'retention has removed its files');
  else if (set.missing.length > 0) addObjection('incomplete', `the vault does not have ${set.missing.join(', ')}`);
  const { uncopied = [], goneSnapshots = [] } = set;
  for (const why of goneSnapshots) addObjection('incomplete', why);
  if (uncopied.length > 0) {
    addObjection('incomplete', `its snapshots of ${uncopied.join(', ')} were not copied to this account and Region`);
  }
  if (set.verdict === 'violated') addObjection('violated', 'its order is violated: a node restored from it forks');
  const doubts = [...(set.verdict === 'unknown' ? ['its order is not verified'] : []), ...(set.doubts ?? [])];
  doubts.push(...(set.goneVolumes ?? []));
  if (doubts.length > 0) addObjection('unproven', doubts.join('; '));
  if (to !== undefined && !(Date.parse(set.sealedAt) <= to.getTime())) {
    addObjection('too-new', `it finished at ${set.sealedAt}, after ${to.toISOString()}`);
  }
  const age = findTooOldObjection(set.takenAt ?? set.sealedAt, now, policy);
  return age === undefined || set.isAgeless === true ? found : [...found, age];
}

/** Returns the waived `old` hazard of a set that is exempt from the age limit. `apply` needs it in the plan. */
export function listWaivedAgeHazards(
  set: Candidate,
  { now, policy }: ChooseSetOptions,
): { hazard: 'old'; why: string }[] {
  const isWaived =
    set.isAgeless === true && findTooOldObjection(set.takenAt ?? set.sealedAt, now, policy) !== undefined;
  return isWaived ? [{ hazard: 'old', why: AGE_EXEMPTION_REASON }] : [];
}

/** Returns the last moment at which data captured at `takenAt` is still within the age limit for a restore. */
export const getAgeLimitDeadline = (
  takenAt: string,
  { maxAgeDays }: Pick<ChooseSetOptions['policy'], 'maxAgeDays'>,
): Date => new Date(Date.parse(takenAt) + maxAgeDays * 24 * HOUR_MS);

/** The objection to a state from `takenAt` if it is too old. An unreadable date counts as too old. */
export function findTooOldObjection(
  takenAt: string,
  now: Date,
  policy: ChooseSetOptions['policy'],
): Objection | undefined {
  const ageHours = (now.getTime() - Date.parse(takenAt)) / HOUR_MS;
  if (ageHours <= policy.maxAgeDays * 24) return undefined;
  return { hazard: 'old', why: `${describeAgeAndLimit(ageHours / 24, policy.maxAgeDays)}: ${policy.maxAgeReason}` };
}

/** No set could be chosen, or the named one has problems. */
export class NoSafeSet extends LedgerholdError {
  override readonly name = 'NoSafeSet';
  readonly kind = 'refused';
  /** The message, line by line. */
  get lines(): readonly string[] {
    return this.message.split(/\n(?= {2})/);
  }
  constructor({ hazards, passedOver, nearest }: Extract<SetChoice<Candidate>, { ok: false }>) {
    const details = passedOver.map(({ id, why }) => `${id}: ${why.join('; ')}`);
    super(
      [hazards.map(({ why }) => why).join('; '), ...details].join('\n  '),
      nearest === undefined
        ? 'Name another backup; `ledgerhold list` lists them.'
        : `Name another backup, or accept the problems of this one: \`ledgerhold restore plan --set ${nearest.id} --accept ${nearest.accept.join(' ')}\`.`,
    );
  }
}
