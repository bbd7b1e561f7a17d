import { asKnown, type Law } from '../sets/positions.ts';
import type { Wish } from './choose-set.ts';
import { areCompared, type Part, type State } from './fit.ts';

/** Warn from this share of the limit on: with 30 days, 6 days are left to make a new set. */
const TOLD_FROM = 0.8;

const DAY_MS = 86_400_000;

export interface SetAge {
  /** `old`: a person must accept a restore from it. `aging`: soon a person must. */
  readonly state: 'young' | 'aging' | 'old';
  readonly days: number;
  readonly limitDays: number;
}

/** Compares the age of a state with the limit. An unreadable date counts as too old. */
export function setAge(takenAt: string, now: Date, { maxAgeDays }: Pick<Wish['policy'], 'maxAgeDays'>): SetAge {
  const age = (now.getTime() - Date.parse(takenAt)) / DAY_MS;
  const state = age < maxAgeDays * TOLD_FROM ? 'young' : age <= maxAgeDays ? 'aging' : 'old';
  return { state, days: age, limitDays: maxAgeDays };
}

/** The age as text, in a unit that suits the limit. */
export function ageText(days: number, limitDays: number): string {
  const [unit, inDay] = limitDays >= 2 ? ['days', 1] : limitDays * 24 >= 2 ? ['hours', 24] : ['minutes', 1440];
  // Always rounded down, so that an age within the limit does not look too old.
  const tenths = (value: number) => Math.floor(value * inDay * 10 + 1e-6) / 10;
  return `it is ${tenths(days).toFixed(1)} ${unit} old; the limit is ${tenths(limitDays)}`;
}

/** Undefined if no warning is needed. */
export function ageWarning({ state, days, limitDays }: SetAge): string | undefined {
  if (state === 'young') return undefined;
  const age = `${ageText(days, limitDays)} for a restore`;
  return state === 'old' ? `${age}: take a new set` : `${age}: take a new set before it is too old`;
}

/** Why a plan accepts a set for which `isAgeless` holds. */
export const AGELESS = 'the age limit does not apply: the sequencer goes back too, and its pruning is compared';

/**
 * The age limit stands for the pruning of a source that has gone on. It does not apply to a state if everything that the
 * state must catch up with is `lost` too, and has no peer that may have gone on.
 */
export function isAgeless(
  part: Part,
  state: State,
  network: { readonly parts: readonly Part[]; readonly laws: readonly Law[]; readonly lost: ReadonlySet<string> },
): boolean {
  const { parts, laws, lost } = network;
  const reading = asKnown(state.reading);
  if (reading === undefined) return false;
  const own = laws.filter(({ lower }) => lower.role === part.role);
  if (own.length === 0) {
    const isOnlySource = reading.members !== undefined && reading.peers === undefined;
    return lost.has(part.id) && isOnlySource && reading.servesFrom !== undefined;
  }
  return own.every((law) => {
    const sources = parts.filter((each) => each.role === law.upper.role && areCompared(law, part, each));
    if (law.withinNode === true) {
      const isSameSet = ({ choice }: State) =>
        'set' in choice && 'set' in state.choice && choice.set === state.choice.set;
      const hasAgelessState = (source: Part) =>
        source.states.some((each) => isSameSet(each) && isAgeless(source, each, network));
      return sources.length > 0 && sources.every(hasAgelessState);
    }
    const listScopes = (from: State, counter: string) =>
      (asKnown(from.reading)?.counters ?? []).flatMap(({ name, scope = '' }) =>
        name === counter ? [law.lineage?.(scope) ?? scope] : [],
      );
    const covered = sources.flatMap((source) => {
      const newest = source.states.find((each) => each.reading !== undefined);
      return newest !== undefined && isAgeless(source, newest, network) ? listScopes(newest, law.upper.counter) : [];
    });
    const scopes = listScopes(state, law.lower.counter);
    return scopes.length > 0 && scopes.every((scope) => covered.includes(scope));
  });
}
