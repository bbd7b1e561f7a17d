import { LedgerholdError } from '../errors.ts';
import type { Verdict } from '../sets/positions.ts';
import { AGELESS, ageText } from './set-age.ts';

/** What `chooseSet` needs to know about a set. */
export interface Candidate {
  /** `<node>/<seq>`. */
  readonly id: string;
  readonly seq: number;
  /** ISO 8601, UTC. */
  readonly sealedAt: string;
  /** When the first capture started, if known: the state may be as old as this. ISO 8601, UTC. */
  readonly takenAt?: string;
  readonly verdict: Verdict['status'];
  /** Whether retention has removed its artifacts. */
  readonly expired: boolean;
  /** Keys that the manifest cites, but that the vault does not have. */
  readonly missing: readonly string[];
  /** Components whose snapshots are in another account or Region than the databases, and have no copy there. */
  readonly uncopied?: readonly string[];
  /** A sentence about damage. If present, the other fields do not count. */
  readonly damage?: string;
  /** Why it does not fit with the sets of other nodes. It is chosen only by name, or if no set fits. */
  readonly conflicts?: readonly string[];
  /** The age limit does not apply to it. */
  readonly isAgeless?: boolean;
}

/** Reasons against restoring a set. A person can accept only the first two. */
type Hazard = 'unproven' | 'old' | 'damaged' | 'violated' | 'expired' | 'incomplete' | 'too-new' | 'absent';
export const ACCEPTABLE = ['unproven', 'old'] as const satisfies readonly Hazard[];
export type Acceptable = (typeof ACCEPTABLE)[number];

interface Objection {
  readonly hazard: Hazard;
  /** The reason in one sentence, with the value. */
  readonly why: string;
}

export interface Wish {
  readonly now: Date;
  /** From the protocol: a node restored from an older set cannot join the network again. */
  readonly policy: { readonly maxAgeDays: number; readonly maxAgeReason: string };
  /** Only sets that were sealed before this. */
  readonly to?: Date;
  /** Only the set with this id. */
  readonly set?: string;
  /** Hazards that a person has accepted for `set`. Ignored without `set`. */
  readonly accept?: readonly Acceptable[];
}

export type Choice<C extends Candidate> =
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
      /** The newest set that a person may accept, and its hazards. */
      readonly nearest?: Acceptance;
    };

/** What a person must accept to restore a set. */
interface Acceptance {
  readonly id: string;
  readonly accept: readonly Acceptable[];
}

/** A newer set, and why it was not chosen. */
export interface PassedOver {
  readonly id: string;
  readonly why: readonly string[];
}

/** Chooses the newest set without hazards, if possible without conflicts, or the named one unless it has hazards that were not accepted. */
export function chooseSet<C extends Candidate>(candidates: readonly C[], wish: Wish): Choice<C> {
  const newestFirst = candidates.toSorted((a, b) => b.seq - a.seq);
  if (wish.set !== undefined) return chooseNamed(newestFirst, wish.set, wish);
  const fitting = chooseNewest(newestFirst, wish, true);
  return fitting.ok ? fitting : chooseNewest(newestFirst, wish, false);
}

function chooseNewest<C extends Candidate>(newestFirst: readonly C[], wish: Wish, mustFit: boolean): Choice<C> {
  const passedOver: PassedOver[] = [];
  let nearest: Acceptance | undefined;
  for (const candidate of newestFirst) {
    const against = objections(candidate, wish);
    const conflicts = mustFit ? (candidate.conflicts ?? []) : [];
    if (against.length + conflicts.length === 0) {
      return { ok: true, chosen: candidate, accepted: listWaived(candidate, wish), passedOver };
    }
    nearest ??= acceptanceOf(candidate.id, against);
    passedOver.push({ id: candidate.id, why: [...against.map(({ why }) => why), ...conflicts] });
  }
  const why = passedOver.length === 0 ? 'there is no set' : 'every set has a problem';
  return { ok: false, hazards: [{ hazard: 'absent', why }], passedOver, ...(nearest && { nearest }) };
}

/** Undefined if the set has a hazard that nobody may accept. */
function acceptanceOf(id: string, against: readonly Objection[]): Acceptance | undefined {
  const accept = ACCEPTABLE.filter((each) => against.some(({ hazard }) => hazard === each));
  return accept.length > 0 && accept.length === against.length ? { id, accept } : undefined;
}

function chooseNamed<C extends Candidate>(newestFirst: readonly C[], named: string, wish: Wish): Choice<C> {
  const chosen = newestFirst.find(({ id }) => id === named);
  if (chosen === undefined) {
    return { ok: false, hazards: [{ hazard: 'absent', why: `there is no set ${named}` }], passedOver: [] };
  }
  const passedOver = newestFirst
    .filter(({ seq }) => seq > chosen.seq)
    .map((newer) => ({ id: newer.id, why: whyNot(newer, named, wish) }));
  const against = objections(chosen, wish);
  const accept: readonly Hazard[] = wish.accept ?? [];
  const hazards = against.filter(({ hazard }) => !accept.includes(hazard));
  if (hazards.length === 0)
    return { ok: true, chosen, accepted: [...against, ...listWaived(chosen, wish)], passedOver };
  const nearest = acceptanceOf(named, against);
  return { ok: false, hazards, passedOver, ...(nearest && { nearest }) };
}

function whyNot(newer: Candidate, named: string, wish: Wish): readonly string[] {
  const against = [...objections(newer, wish).map(({ why }) => why), ...(newer.conflicts ?? [])];
  return against.length === 0 ? [`it has no problem, but ${named} was named`] : against;
}

const HOUR_MS = 3_600_000;

/** All reasons against restoring a set now. */
export function objections(set: Candidate, { now, to, policy }: Wish): readonly Objection[] {
  if (set.damage !== undefined) return [{ hazard: 'damaged', why: set.damage }];
  const found: Objection[] = [];
  const object = (hazard: Hazard, why: string) => found.push({ hazard, why });
  if (set.expired) object('expired', 'retention has removed its files');
  else if (set.missing.length > 0) object('incomplete', `the vault does not have ${set.missing.join(', ')}`);
  const { uncopied = [] } = set;
  if (uncopied.length > 0) {
    object('incomplete', `its snapshots of ${uncopied.join(', ')} were not copied to this account and Region`);
  }
  if (set.verdict === 'violated') object('violated', 'its order is violated: a node restored from it forks');
  if (set.verdict === 'unknown') object('unproven', 'its order is not proven');
  if (to !== undefined && !(Date.parse(set.sealedAt) <= to.getTime())) {
    object('too-new', `it was sealed at ${set.sealedAt}, after ${to.toISOString()}`);
  }
  const age = tooOld(set.takenAt ?? set.sealedAt, now, policy);
  return age === undefined || set.isAgeless === true ? found : [...found, age];
}

/** The age of a set that is beyond a limit which does not apply to it. A plan records that, or `apply` would refuse it. */
export function listWaived(set: Candidate, { now, policy }: Wish): { hazard: 'old'; why: string }[] {
  const isWaived = set.isAgeless === true && tooOld(set.takenAt ?? set.sealedAt, now, policy) !== undefined;
  return isWaived ? [{ hazard: 'old', why: AGELESS }] : [];
}

/** The last moment at which a state from `takenAt` is not too old. */
export const usableUntil = (takenAt: string, { maxAgeDays }: Pick<Wish['policy'], 'maxAgeDays'>): Date =>
  new Date(Date.parse(takenAt) + maxAgeDays * 24 * HOUR_MS);

/** The objection to a state from `takenAt` if it is too old. An unreadable date counts as too old. */
export function tooOld(takenAt: string, now: Date, policy: Wish['policy']): Objection | undefined {
  const ageHours = (now.getTime() - Date.parse(takenAt)) / HOUR_MS;
  if (ageHours <= policy.maxAgeDays * 24) return undefined;
  return { hazard: 'old', why: `${ageText(ageHours / 24, policy.maxAgeDays)}: ${policy.maxAgeReason}` };
}

/** No set could be chosen, or the named one has problems. */
export class NoSafeSet extends LedgerholdError {
  override readonly name = 'NoSafeSet';
  readonly kind = 'refused';
  /** The message, line by line. */
  get lines(): readonly string[] {
    return this.message.split(/\n(?= {2})/);
  }
  constructor({ hazards, passedOver, nearest }: Extract<Choice<Candidate>, { ok: false }>) {
    const details = passedOver.map(({ id, why }) => `${id}: ${why.join('; ')}`);
    super(
      [hazards.map(({ why }) => why).join('; '), ...details].join('\n  '),
      nearest === undefined
        ? 'Name another set; `ledgerhold sets` lists them.'
        : `Name another set, or accept the problems of this one: \`ledgerhold restore plan --set ${nearest.id} --accept ${nearest.accept.join(' ')}\`.`,
    );
  }
}
