/** What a policy wants, from docs/one-machine/keep.md alone. It shares no code with retention. */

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
export function listCountWants(oldestFirst: readonly Made[], { keepLast, monthly, yearly = 0 }: Policy): Want[] {
  const newestFirst = oldestFirst.toReversed();
  const listPeriods = (count: number, nameLength: number) => {
    const getName = ({ dataDate }: Made) => dataDate.slice(0, nameLength);
    return [...Map.groupBy(newestFirst, getName)].slice(0, count).map(([what, backups]) => ({ what, backups }));
  };
  return [
    ...newestFirst.slice(0, keepLast).map((backup) => ({ what: `${backup.id}, one of the last`, backups: [backup] })),
    ...listPeriods(monthly, 7),
    ...listPeriods(yearly, 4),
  ];
}

/** A backup that is lost replaces no other, so each policy applies to all backups, and again to the counted ones. */
export function listWants(
  sim: InventorySimulation,
  policies: readonly (Policy | undefined)[],
  isCounted: (backup: Made) => boolean,
): Want[] {
  const own = sim.listOwn();
  const counted = own.filter(isCounted);
  const tested = own.filter((backup) => backup === sim.newestTested);
  const applyPolicy = (policy: Policy): Want[] => [
    ...listCountWants(own, policy),
    ...listCountWants(counted, policy),
    ...listHistoryWants(sim, policy.historyDays),
  ];

  return [
    { what: 'any backup', backups: own },
    { what: 'the newest restore test', backups: tested },
    ...Array.from(sim.held, (backup) => ({ what: `${backup.id}, which is on hold`, backups: [backup] })),
    ...policies.filter((policy) => policy !== undefined).flatMap(applyPolicy),
  ];
}

export const formatIds = (backups: readonly Made[]): string => backups.map(({ id }) => id).join(', ');

const judgeFor = (sim: InventorySimulation, store: Store, { isHistory }: Want, backup: Made) =>
  sim.judge(store, backup, isHistory && [backup.participant]);

/** The backups that satisfy a want in a store. Damage that nothing had to show yet does not count. */
export const listGood = (sim: InventorySimulation, store: Store, want: Want): Made[] =>
  want.backups.filter((each) => judgeFor(sim, store, want, each) !== 'lost');

/** Fails if a preview would remove the last good backup of a want. */
export function assertMayExpire(sim: InventorySimulation, reader: string, ids: readonly string[]): void {
  const isCounted = (backup: Made) => sim.judge(sim.vault, backup) !== 'lost';

  for (const want of listWants(sim, [sim.policy], isCounted)) {
    const good = listGood(sim, sim.vault, want);
    const isWhole = (each: Made) => judgeFor(sim, sim.vault, want, each) === 'whole';
    if (good.some(isWhole) && good.every(({ id }) => ids.includes(id)))
      sim.fail(LAST_COPY, `${reader} would remove ${formatIds(good)}, with ${want.what}`);
  }
}
