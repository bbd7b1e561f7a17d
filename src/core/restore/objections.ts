import { LedgerholdError } from '../errors.ts';
import { CLOCK_STEP_HAZARDS } from './clock-step.ts';
import { type AgeLimit, type BackupFacts, explainTooOld, type Fault, getIfChecked, listFaults } from './faults.ts';
import { UNSEEN_PEERS } from './peer-help.ts';
import { AGE_EXEMPTION_REASON } from './set-age.ts';

/** What a plan needs to know about a set. */
export interface Candidate extends BackupFacts {
  /** `<node>/<seq>`. */
  readonly id: string;
  /** ISO 8601, UTC. `never` if its manifest cannot be read. */
  readonly sealedAt: string;
  /** Conflicts with the sets of other nodes. Such a set is chosen only by name, or if every set has conflicts. */
  readonly conflicts?: readonly string[];
  /** Whether the set is exempt from the age limit. */
  readonly isAgeless?: boolean;
  /** The sets from this id up to the one before this set were not read, because an older one was asked for. */
  readonly unreadFrom?: string;
}

/** Reasons against restoring a set. The user can accept only the first two. */
type Hazard = Fault['hazard'] | 'too-new';
const SET_HAZARDS = ['unproven', 'old'] as const satisfies readonly Hazard[];

/** What `--accept` tells a plan. */
export const ACCEPTABLE_HAZARDS = [...SET_HAZARDS, UNSEEN_PEERS, ...CLOCK_STEP_HAZARDS] as const;
export type AcceptableHazard = (typeof ACCEPTABLE_HAZARDS)[number];

interface Objection {
  readonly hazard: Hazard;
  /** The objection in one sentence for the user, including the offending value. */
  readonly why: string;
}

export interface ChooseSetOptions extends AgeLimit {
  /** Consider only sets that were sealed at or before this time. */
  readonly to?: Date | undefined;
  /** Only the set with this id. */
  readonly set?: string | undefined;
  /** Hazards that the user has accepted: for `set`, or else for all. */
  readonly accept?: readonly AcceptableHazard[];
}

/** The hazards that the user must accept to restore a set. None if that is not needed, or would not be enough. */
interface Acceptance {
  readonly id: string;
  readonly accept: readonly AcceptableHazard[];
}

/** A newer set, and why it was not chosen. */
export interface PassedOver {
  readonly id: string;
  readonly why: readonly string[];
}

/** Whether a plan may use a set: only if `why` is empty. */
export interface Verdict<C extends Candidate> extends PassedOver, Acceptance {
  readonly backup: C;
  /** Its hazards that the user has accepted, or that are waived. */
  readonly accepted: readonly AcceptedHazard[];
}

export interface AcceptedHazard extends Objection {
  readonly hazard: (typeof SET_HAZARDS)[number];
}

/** Weighs the faults of a node's sets by the user's wishes. */
export function weighSets<C extends Candidate>(sets: readonly C[], options: ChooseSetOptions): Verdict<C>[] {
  const { set: named } = options;
  const verdicts = sets.map((set) => weighObjections(set, options));
  const hasChoice = verdicts.some(({ why, backup }) => why.length === 0 && (backup.conflicts ?? []).length === 0);
  return verdicts.map((verdict) => {
    if (verdict.id === named || (named === undefined && !hasChoice)) return verdict;
    const why = [...verdict.why, ...(verdict.backup.conflicts ?? [])];
    if (named !== undefined && why.length === 0) why.push(`it has no problem, but ${named} was named`);
    const { unreadFrom } = verdict.backup;
    if (unreadFrom !== undefined && why.length > 0)
      why.push(`the backups before it, back to ${unreadFrom}, were not read`);
    return { ...verdict, why };
  });
}

function weighObjections<C extends Candidate>(backup: C, options: ChooseSetOptions): Verdict<C> {
  const { id } = backup;
  const found = listObjections(backup, options);
  const allowed: readonly string[] = id === (options.set ?? id) ? (options.accept ?? []) : [];
  const accepted = found.filter((each): each is AcceptedHazard => allowed.includes(each.hazard));
  const why = found.filter(({ hazard }) => !allowed.includes(hazard)).map((each) => each.why);
  const acceptable = SET_HAZARDS.filter((each) => found.some(({ hazard }) => hazard === each));
  const accept = why.length > 0 && acceptable.length === found.length ? acceptable : [];
  return { id, backup, why, accept, accepted: [...accepted, ...listWaivedAgeHazards(backup, options)] };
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
  if (cause === 'unverified') return 'its order is unknown';
  return code === 'ARTIFACT_MISSING' ? `the vault does not have ${about}` : text;
}

/** Returns the waived `old` hazard of a set that is exempt from the age limit. `apply` needs it in the plan. */
function listWaivedAgeHazards(set: Candidate, { now, policy }: ChooseSetOptions): AcceptedHazard[] {
  const isWaived = set.isAgeless === true && explainTooOld(set.takenAt, now, policy) !== undefined;
  return isWaived ? [{ hazard: 'old', why: AGE_EXEMPTION_REASON }] : [];
}

/** Returns the last moment at which data captured at `takenAt` is still within the age limit for a restore. */
export const getAgeLimitDeadline = (
  takenAt: string,
  { maxAgeDays }: Pick<ChooseSetOptions['policy'], 'maxAgeDays'>,
): Date => new Date(Date.parse(takenAt) + maxAgeDays * 24 * HOUR_MS);

/** No set could be chosen, or the named one has problems. */
export class NoSafeSet extends LedgerholdError {
  override readonly name = 'NoSafeSet';
  readonly kind = 'refused';
  override readonly means = 'absent';
  /** The message, line by line. */
  get lines(): readonly string[] {
    // oxlint-disable-next-line ledgerhold/no-message-search -- only lays the message out
    return this.message.split(/\n(?= {2})/);
  }
  constructor(
    reason: string,
    passedOver: readonly PassedOver[],
    nearest?: Acceptance,
    remedy = adviseOnChoice(nearest),
  ) {
    const details = passedOver.map(({ id, why }) => `${id}: ${why.join('; ')}`);
    super([reason, ...details].join('\n  '), remedy);
  }
}

function adviseOnChoice(nearest: Acceptance | undefined): string {
  if (nearest === undefined) return 'Name another backup; `ledgerhold list` lists them.';
  return `Name another backup, or accept the problems of this one: \`ledgerhold restore plan --set ${nearest.id} --accept ${nearest.accept.join(' ')}\`.`;
}

/** The error for a node of which no set can be chosen. `verdicts`: newest first. */
export function explainNoSafeSet(
  verdicts: readonly Verdict<Candidate>[],
  named: string | undefined,
  remedy?: string,
): NoSafeSet {
  const wanted = verdicts.filter(({ id }) => id === (named ?? id));
  const nearest = wanted.find(({ accept }) => accept.length > 0);
  const [first] = wanted;
  if (first === undefined) return new NoSafeSet(`there is no backup${named === undefined ? '' : ` ${named}`}`, []);
  if (named === undefined) return new NoSafeSet('every backup has a problem', verdicts, nearest, remedy);
  return new NoSafeSet(first.why.join('; '), verdicts.slice(0, verdicts.indexOf(first)), nearest, remedy);
}
