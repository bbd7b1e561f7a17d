/** Judges what a command has deleted, by the bytes in the stores before and after it. */

import type { InventorySimulation, Made, Part } from './inventory.ts';
import { formatIds, LAST_COPY, listGood, listWants, type Want } from './inventory-wants.ts';
import type { Store } from './store.ts';

const FOLLOWS_FIRST = 'the second vault keeps what the first keeps';
const KEEPS_DAMAGED = 'damage is no reason to delete';

type Sim = InventorySimulation;

/** What a store had before a command. */
interface Contents {
  readonly store: Store;
  readonly whole: ReadonlySet<Made>;
  /** The backups whose participant was whole. */
  readonly withHistory: ReadonlySet<Made>;
  /** The files that existed, with whatever bytes. */
  readonly files: ReadonlySet<Part>;
}

/** Call it before a command. The function that it returns fails if the command has removed what must stay. */
export function watchDeletions(sim: Sim): () => void {
  const before = sim.stores.map((store) => readContents(sim, store));
  const writesBefore = sim.written.length;

  return () => {
    for (const contents of before) {
      if (contents.store === sim.second) assertCopiesKept(sim, contents, writesBefore);

      for (const want of listUnmetWants(sim, contents)) {
        assertNoneWasWhole(sim, contents, want);
        assertRemainsKept(sim, contents, want);
      }
    }
  };
}

const readContents = (sim: Sim, store: Store): Contents => ({
  store,
  whole: new Set(sim.made.filter((each) => sim.judge(store, each) === 'whole')),
  withHistory: new Set(sim.made.filter((each) => sim.judge(store, each, [each.participant]) === 'whole')),
  files: new Set(sim.made.flatMap((each) => listRemains(sim, store, each))),
});

/** Data outside the vault ends with the tombstone. Its reference stays only until pgBackRest can delete that data. */
const listRemains = (sim: Sim, store: Store, backup: Made): Part[] =>
  backup.parts.filter(({ key, outside }) => store.has(key) && (outside === undefined || !sim.isExpired(backup)));

/** Data outside the vault is deleted with the original, so only dumps follow the second vault's own policy. */
function listUnmetWants(sim: Sim, { store, whole }: Contents): Want[] {
  const hasOwnPolicy = store === sim.second && sim.variant.kind === 'dumps' && sim.secondPolicy !== undefined;
  const policies = hasOwnPolicy ? [sim.secondPolicy] : [sim.policy, sim.earlierPolicy];

  // A second vault without a policy follows the first, and so counts the backups that are good there.
  const counting = hasOwnPolicy ? store : sim.vault;
  const isCounted = (backup: Made) => whole.has(backup) || sim.judge(counting, backup) !== 'lost';

  return listWants(sim, policies, isCounted).filter((want) => listGood(sim, store, want).length === 0);
}

function assertNoneWasWhole(sim: Sim, { store, whole, withHistory }: Contents, want: Want): void {
  const had = want.backups.filter((each) => (want.isHistory ? withHistory : whole).has(each));
  if (had.length === 0) return;

  // The newer data exists, although the second vault gets its reference only with the next copy.
  const hasOnlyReferences = store === sim.second && sim.variant.kind !== 'dumps';
  const isReplaced = hasOnlyReferences && had.every(sim.isExpired) && listGood(sim, sim.vault, want).length > 0;
  if (!isReplaced) sim.fail(LAST_COPY, `${store.url} has lost ${formatIds(had)}, with ${want.what}`);
}

/** If only damaged backups are left for a want, one of them must stay until the operator gives it up. */
function assertRemainsKept(sim: Sim, { store, files }: Contents, want: Want): void {
  const hasOnlyReferences = store === sim.second && sim.variant.kind !== 'dumps';
  if (hasOnlyReferences) return;

  const listFiles = ({ participant, parts }: Made) =>
    (want.isHistory ? [participant] : parts).filter((part) => files.has(part));
  const had = want.backups.filter((each) => listFiles(each).length > 0);
  const isOneLeft = had.some((each) => listFiles(each).every(({ key }) => store.has(key)));
  if (had.length === 0 || isOneLeft || had.some((each) => sim.givenUp.has(each))) return;

  sim.fail(KEEPS_DAMAGED, `${store.url} has lost the remains of ${formatIds(had)}, with ${want.what}`);
}

/** A file that the same command has copied again was deleted all the same. */
function assertCopiesKept(sim: Sim, { store, whole }: Contents, writesBefore: number): void {
  const written = new Set(sim.written.slice(writesBefore).flatMap((each) => (each.store === store ? each.key : [])));
  const wasDeleted = ({ key }: Part) => !store.has(key) || written.has(key);

  const dropped = sim
    .listOwn()
    .filter((each) => whole.has(each) && !sim.isExpired(each) && each.parts.some(wasDeleted));
  if (dropped.length > 0)
    sim.fail(FOLLOWS_FIRST, `${store.url} has lost ${formatIds(dropped)}, which the first vault keeps`);
}
