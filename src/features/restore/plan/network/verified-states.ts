import {
  chooseConsistentRestoreStates,
  type Decided,
  type Decision,
  listUnreadPartsNeededForDecision,
} from '../../../../core/restore/choose-states.ts';
import type { Part, State } from '../../../../core/restore/fit.ts';
import type { Invariant } from '../../../../core/sets/positions.ts';
import { VaultUnavailable } from '../../../../core/vault.ts';
import { mapConcurrent } from '../../../../io/async/map-concurrent.ts';
import { getManifestKey } from '../../../../vault/layout.ts';
import { toVerifiedSet, type VerifySetOptions, verifyComponentBytes } from '../../../../vault/verify/verified-set.ts';
import type { BaseContext } from '../../../shared/context.ts';
import { type PartSurvey, PositionUnread } from '../../survey/survey-parts.ts';

export interface VerifiedStatesOptions {
  readonly verify: VerifySetOptions;
  readonly invariants: readonly Invariant[];
  /** Component roles, cheapest to rebuild first. Decides which components are rebuilt if no consistent sets exist. */
  readonly repairedFirst: readonly string[];
  /** Whether to restore the other components even if some have no consistent backup and must be rebuilt. */
  readonly withRepairs: boolean;
  /** Leaves the check of the bytes to the restore. */
  readonly readsOnce?: boolean;
  /** Adds point-in-time restore candidates to the parts. Called again whenever a set turns out to be damaged. */
  readonly addStates: (parts: readonly Part[]) => readonly Part[];
}

/**
 * Chooses states as `chooseConsistentRestoreStates` does, verifies every byte that they need, and chooses again if a set is damaged.
 * Finding damage during the restore would leave the network half restored. Rejects with `PositionUnread`.
 */
export async function chooseVerifiedStates(
  ctx: BaseContext,
  surveyed: PartSurvey,
  options: VerifiedStatesOptions,
): Promise<Decided> {
  /** The damage of each verified state, by `toStateKey`; undefined if it has none. */
  const damage = new Map<string, string | undefined>();
  for (;;) {
    const parts = surveyed.parts.map((part) => markDamagedStates(part, damage));
    const decided = chooseConsistentRestoreStates(options.addStates(parts), options.invariants, options.repairedFirst);
    const [missed] = listUnreadPartsNeededForDecision(
      decided.decisions,
      options.invariants,
      new Set(surveyed.unread.keys()),
    );
    if (missed !== undefined) throw new PositionUnread(missed, surveyed.unread.get(missed) ?? '');
    if (options.readsOnce === true || (!decided.fits && !options.withRepairs)) return decided;
    const unread = decided.decisions.filter(({ part, choice }) => {
      return getSetId(choice) !== undefined && !damage.has(toStateKey(part, choice));
    });
    if (unread.length === 0) return decided;
    const found = await mapConcurrent(
      unread,
      (each) => findStateDamage(ctx, surveyed, each, options.verify),
      VERIFY_CONCURRENCY,
    );
    for (const [index, { part, choice }] of unread.entries()) damage.set(toStateKey(part, choice), found[index]);
  }
}

const VERIFY_CONCURRENCY = 4;

const getSetId = (choice: Decision['choice']): string | undefined => ('set' in choice ? choice.set : undefined);

const toStateKey = ({ id }: Part, choice: Decision['choice']): string => `${id} ${getSetId(choice)}`;

function markDamagedStates(part: Part, damage: ReadonlyMap<string, string | undefined>): Part {
  const markDamage = (state: State): State => {
    const against = damage.get(toStateKey(part, state.choice));
    return against === undefined ? state : { ...state, against };
  };
  return { ...part, states: part.states.map(markDamage) };
}

/**
 * Verifies the files of a chosen state, and describes any damage. Rejects with `VaultUnavailable` if the whole vault is
 * unreadable.
 */
async function findStateDamage(
  ctx: BaseContext,
  { backups }: PartSurvey,
  { part, choice }: Decision,
  verify: VerifySetOptions,
): Promise<string | undefined> {
  const set = getSetId(choice) ?? '';
  const backup = backups.get(set);
  if (backup === undefined) return undefined;
  ctx.report({ type: 'progress', message: `reading every byte of ${part.id} in ${set}` });
  const component = part.id.slice(part.node.length + 1);
  const verified = toVerifiedSet(set, backup.status);
  for (let isRetry = false; ; isRetry = true) {
    try {
      const findings = await verifyComponentBytes(verified, component, verify);
      const wrong = findings.filter(({ level }) => level === 'violation').map(({ text }) => text);
      return wrong.length === 0 ? undefined : `damaged: ${wrong.join('; ')}`;
    } catch (error) {
      if (!(error instanceof VaultUnavailable)) throw error;
      // Read the manifest too: a short outage of the whole vault must not make the plan use an older set.
      const [node = '', seq = ''] = set.split('/');
      await Array.fromAsync(verify.vault.read(getManifestKey(node, Number(seq))));
      if (isRetry) return `cannot be read: ${error.message}`;
    }
  }
}
