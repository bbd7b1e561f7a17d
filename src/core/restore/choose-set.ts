import { LedgerholdError } from '../errors.ts';
import { type AgeLimit, type BackupFacts, explainTooOld, type Fault, getIfChecked, listFaults } from './faults.ts';
import { AGE_EXEMPTION_REASON } from './set-age.ts';

/** What `chooseSetToRestore` needs to know about a set. */
export interface Candidate extends BackupFacts {
  /** `<node>/<seq>`. */
  readonly id: string;
  /** ISO 8601, UTC. `never` if its manifest cannot be read. */
  readonly sealedAt: string;
  /** Conflicts with the sets of other nodes. Such a set is chosen only by name, or if every set has conflicts. */
  readonly conflicts?: readonly string[];
  /** Whether the set is exempt from the age limit. */
  readonly isAgeless?: boolean;
}

/** Reasons against restoring a set. The user can accept only the first two. */
type Hazard = Fault['hazard'] | 'too-new' | 'absent';
export const ACCEPTABLE_HAZARDS = ['unproven', 'old'] as const satisfies readonly Hazard[];
export type AcceptableHazard = (typeof ACCEPTABLE_HAZARDS)[number];

interface Objection {
  readonly hazard: Hazard;
  /** The objection in one sentence for the user, including the offending value. */
  readonly why: string;
}

export interface ChooseSetOptions extends AgeLimit {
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

/** Why nothing in a set can be relied on. A backup of a replaced source counts only if it is the `named` one. */
export function describeDamage(set: Candidate, named?: string): string | undefined {
  const faults = listFaults(set);
  const damage = faults.filter(({ hazard }) => hazard === 'damaged');
  const join = (some: readonly Fault[]) =>
    some.map(({ text, at }) => (at === undefined ? text : `${text} (found on ${at.slice(0, 10)})`)).join('; ');
  if (damage.length > 0)
    return `${damage.every(({ code }) => code === 'SIGNER_UNTRUSTED') ? '' : 'damaged: '}${join(damage)}`;
  if (set.sealedAt === 'never') return join(faults);
  return set.id === named ? undefined : getIfChecked(set.replaced);
}

/** Puts a set's faults into a plan's words, with one objection for each hazard. */
export function listObjections(
  set: Candidate,
  { now, to, policy, set: named }: ChooseSetOptions,
): readonly Objection[] {
  const damage = describeDamage(set, named);
  if (damage !== undefined) return [{ hazard: 'damaged', why: damage }];
  // Whoever names a backup asks for its history.
  const discarded = set.id === named ? undefined : set.discarded;
  const faults = listFaults({ ...set, discarded }, set.isAgeless === true ? undefined : { now, policy });
  const found = [...Map.groupBy(faults, ({ hazard }) => hazard)].map(([hazard, same]) => ({
    hazard,
    why: [...new Set(same.map(summarizeFault))].join('; '),
  }));
  if (to === undefined || Date.parse(set.sealedAt) <= to.getTime()) return found;
  return [...found, { hazard: 'too-new', why: `it finished at ${set.sealedAt}, after ${to.toISOString()}` }];
}

function summarizeFault({ cause, hazard, code, about, text }: Fault): string {
  if (hazard === 'violated') return 'its order is violated: a node restored from it forks';
  if (cause === 'unverified') return 'its order is not verified';
  return code === 'ARTIFACT_MISSING' ? `the vault does not have ${about}` : text;
}

/** Returns the waived `old` hazard of a set that is exempt from the age limit. `apply` needs it in the plan. */
export function listWaivedAgeHazards(
  set: Candidate,
  { now, policy }: ChooseSetOptions,
): { hazard: 'old'; why: string }[] {
  const isWaived = set.isAgeless === true && findTooOldObjection(set.takenAt, now, policy) !== undefined;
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
  const why = explainTooOld(takenAt, now, policy);
  return why === undefined ? undefined : { hazard: 'old', why };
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
