import type { CliContext } from '../../../cli/command.ts';
import {
  chooseStates,
  type Decided,
  type Decision,
  listRequiredUnreadParts,
} from '../../../core/restore/choose-states.ts';
import type { Part, State } from '../../../core/restore/fit.ts';
import type { Invariant } from '../../../core/sets/positions.ts';
import { VaultUnavailable } from '../../../core/vault.ts';
import { mapConcurrent } from '../../../vault/concurrency.ts';
import { getManifestKey } from '../../../vault/layout.ts';
import { loadVerifiedSet, type VerifySetOptions, verifyComponentBytes } from '../../../vault/verify/verified-set.ts';
import { PositionUnread, type Surveyed } from './parts.ts';

export interface WholeOptions {
  readonly prove: VerifySetOptions;
  readonly laws: readonly Invariant[];
  /** See `chooseStates`. */
  readonly repairedFirst: readonly string[];
  /** Whether the others are restored if something has no state that fits. */
  readonly withRepairs: boolean;
  /** Adds states that depend on which sets are good. */
  readonly completed: (parts: readonly Part[]) => readonly Part[];
}

/**
 * Chooses states as `chooseStates` does, reads every byte that they need of their sets, and chooses again if some are
 * damaged: a restore that finds it out later leaves a network of which one half is restored. Rejects with `PositionUnread`.
 */
export async function chooseWholeStates(
  shell: CliContext,
  surveyed: Surveyed,
  options: WholeOptions,
): Promise<Decided> {
  /** What was read, by `keyOf`. */
  const damage = new Map<string, string | undefined>();
  for (;;) {
    const parts = surveyed.parts.map((part) => withDamage(part, damage));
    const decided = chooseStates(options.completed(parts), options.laws, options.repairedFirst);
    const [missed] = listRequiredUnreadParts(decided.decisions, options.laws, new Set(surveyed.unread.keys()));
    if (missed !== undefined) throw new PositionUnread(missed, surveyed.unread.get(missed) ?? '');
    if (!decided.fits && !options.withRepairs) return decided;
    const unread = decided.decisions.filter(({ part, choice }) => {
      return setOf(choice) !== undefined && !damage.has(keyOf(part, choice));
    });
    if (unread.length === 0) return decided;
    const found = await mapConcurrent(unread, (each) => damageIn(shell, surveyed, each, options.prove), FILES_AT_ONCE);
    for (const [index, { part, choice }] of unread.entries()) damage.set(keyOf(part, choice), found[index]);
  }
}

const FILES_AT_ONCE = 4;

const setOf = (choice: Decision['choice']): string | undefined => ('set' in choice ? choice.set : undefined);

const keyOf = ({ id }: Part, choice: Decision['choice']): string => `${id} ${setOf(choice)}`;

function withDamage(part: Part, damage: ReadonlyMap<string, string | undefined>): Part {
  const judged = (state: State): State => {
    const against = damage.get(keyOf(part, state.choice));
    return against === undefined ? state : { ...state, against };
  };
  return { ...part, states: part.states.map(judged) };
}

/** What is wrong with the stored files of a chosen state. Rejects with `VaultUnavailable` if nothing in the vault can be read. */
async function damageIn(
  shell: CliContext,
  { reports }: Surveyed,
  { part, choice }: Decision,
  prove: VerifySetOptions,
): Promise<string | undefined> {
  const set = setOf(choice) ?? '';
  const report = reports.get(set);
  if (report === undefined) return undefined;
  shell.note(`reading every byte of ${part.id} in ${set}`);
  const component = part.id.slice(part.node.length + 1);
  const proved = await loadVerifiedSet(report, prove);
  for (let isAgain = false; ; isAgain = true) {
    try {
      const findings = await verifyComponentBytes(proved, component, prove);
      const wrong = findings.filter(({ level }) => level === 'violation').map(({ text }) => text);
      return wrong.length === 0 ? undefined : `damaged: ${wrong.join('; ')}`;
    } catch (error) {
      if (!(error instanceof VaultUnavailable)) throw error;
      // An older set must not be chosen because the whole vault is away for a moment.
      const [node = '', seq = ''] = set.split('/');
      await Array.fromAsync(prove.vault.read(getManifestKey(node, Number(seq))));
      if (isAgain) return `cannot be read: ${error.message}`;
    }
  }
}
