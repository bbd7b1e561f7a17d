/** What a policy wants, from docs/retention.md alone. It shares no code with retention. */

import { type InventorySimulation, type Made, type Policy, toOffset } from './inventory.ts';
import { DAY } from './simulation.ts';
import type { Store } from './store.ts';

export const LAST_COPY = 'no deletion removes the last good copy of what the policy wants';

/** Any one good backup of `backups` satisfies it. The history needs only their participants. */
export interface Want {
  readonly what: string;
  readonly backups: readonly Made[];
  readonly isHistory?: true;
}

/** The offsets of a period that the node has pruned, in pieces that the same backups have or had. */
export function listHistoryWants(sim: InventorySimulation, days: number | undefined): Want[] {
  const newest = sim.made.at(-1)?.participant;
  if (newest === undefined || days === undefined) return [];
  const from = toOffset(newest.dataAt - days * DAY);
  const ends = new Set(sim.made.flatMap(({ participant }) => [participant.after, participant.to]));
  const wanted = [...ends].filter((offset) => offset > from && offset <= newest.after);
  return wanted
    .map((offset) => ({ what: `offset ${offset}`, backups: listHaving(sim, offset), isHistory: true }) as const)
    .filter(({ backups }) => backups.length > 0);
}

export const listHaving = (sim: InventorySimulation, offset: number): Made[] =>
  sim.made.filter(({ participant }) => participant.after < offset && offset <= participant.to);

/** The newest backups, and one of each month and year, by the time of its data. */
export function listCountWants(sim: InventorySimulation, { keepLast, monthly, yearly = 0 }: Policy): Want[] {
  const newestFirst = sim.listOwn().toReversed();
  const listPeriods = (count: number, nameLength: number) => {
    const getName = ({ participant }: Made) => new Date(participant.dataAt).toISOString().slice(0, nameLength);
    return [...Map.groupBy(newestFirst, getName)].slice(0, count).map(([what, backups]) => ({ what, backups }));
  };
  return [
    ...newestFirst.slice(0, keepLast).map((backup) => ({ what: `${backup.id}, one of the last`, backups: [backup] })),
    ...listPeriods(monthly, 7),
    ...listPeriods(yearly, 4),
  ];
}

function listWants(sim: InventorySimulation, policies: readonly (Policy | undefined)[]): Want[] {
  return [
    { what: 'any backup', backups: sim.listOwn() },
    ...Array.from(sim.held, (backup) => ({ what: `${backup.id}, which is on hold`, backups: [backup] })),
    ...policies.flatMap((each) =>
      each ? [...listCountWants(sim, each), ...listHistoryWants(sim, each.historyDays)] : [],
    ),
  ];
}

const judgeFor = (sim: InventorySimulation, store: Store, { isHistory }: Want, backup: Made) =>
  sim.judge(store, backup, isHistory && [backup.participant]);

/** The backups that satisfy a want in a store. Damage that nothing had to show yet does not count. */
export const listGood = (sim: InventorySimulation, store: Store, want: Want): Made[] =>
  want.backups.filter((each) => judgeFor(sim, store, want, each) !== 'lost');

/** Fails if a preview would remove the last good backup of a want. */
export function assertMayExpire(sim: InventorySimulation, reader: string, ids: readonly string[]): void {
  for (const want of listWants(sim, [sim.policy])) {
    const good = listGood(sim, sim.vault, want);
    const isWhole = (each: Made) => judgeFor(sim, sim.vault, want, each) === 'whole';
    if (good.some(isWhole) && good.every(({ id }) => ids.includes(id)))
      sim.fail(LAST_COPY, `${reader} would remove ${good.map(({ id }) => id).join(', ')}, with ${want.what}`);
  }
}

/** Call it before a command. The function that it returns fails if the command has removed a last good copy. */
export function watchWants(sim: InventorySimulation): () => void {
  const listWhole = (store: Store) => ({
    store,
    whole: new Set(sim.made.filter((each) => sim.judge(store, each) === 'whole')),
    withHistory: new Set(sim.made.filter((each) => sim.judge(store, each, [each.participant]) === 'whole')),
  });
  const before = sim.stores.map(listWhole);
  return () => {
    for (const { store, whole, withHistory } of before) {
      // Data outside the vault is deleted with the original.
      const own = store === sim.second && sim.variant.kind === 'dumps' ? sim.secondPolicy : undefined;
      // The newer data exists, although the second vault gets its reference only with the next copy.
      const isReplaced = (each: Made) => store === sim.second && sim.variant.kind !== 'dumps' && sim.isExpired(each);
      for (const want of listWants(sim, own ? [own] : [sim.policy, sim.earlierPolicy])) {
        const had = want.backups.filter((each) => (want.isHistory ? withHistory : whole).has(each));
        if (had.length === 0 || listGood(sim, store, want).length > 0) continue;
        if (had.every(isReplaced) && listGood(sim, sim.vault, want).length > 0) continue;
        sim.fail(LAST_COPY, `${store.url} has lost ${had.map(({ id }) => id).join(', ')}, with ${want.what}`);
      }
    }
  };
}
