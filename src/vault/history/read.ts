import { type HistoryFacts, selectBackupsInPeriod } from '#core/history/facts.ts';
import { getHistoryUnit, hasPruned } from '#core/history/range.ts';
import { buildHistory, type History } from '#core/history/stretches.ts';
import { listData } from '#core/kinds/kinds.ts';
import type { Gap } from '#core/sets/gap.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { readNotes } from '#core/sets/notes.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { mapLazilyInGrowingBatches } from '../access/concurrency.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import { isGivenUp, tryReadTombstone } from '../sets/given-up.ts';
import { type Inventory, takeInventory } from '../sets/inventory.ts';
import { findNewestManifest } from '../sets/newest.ts';
import { listRecoveries, toHistoryBackup } from './backups.ts';

/** What the config says about a node's history. */
export type HistoryTerms = Pick<HistoryFacts, 'period' | 'pruningWindows'>;

export const hasHistory = (manifest: Pick<Manifest, 'components'> | undefined): boolean =>
  manifest?.components.some(({ role }) => getHistoryUnit(role) !== undefined) === true;

/**
 * Creates the one reader of a node's history. To the inventory's rows it adds what precedes them: backups that were
 * lost, and those under a former name, whose inventory it takes with `takeInventoryOf`.
 */
export function createHistoryReader(vault: Vault, takeInventoryOf: (node: string) => Promise<Inventory>) {
  const listNewest = memoizeFirstCall(async () =>
    mapConcurrent(await listVaultSubfolderNames(vault), (node) => findNewestManifest(vault, node)),
  );
  const readFacts = async (inventory: Inventory, terms: HistoryTerms): Promise<HistoryFacts> => {
    const facts = await addLostBeginning(inventory, await readKeptFacts(inventory, terms));
    const oldest = selectBackupsInPeriod(facts).at(-1)?.manifest;
    if (oldest === undefined || !hasPruned(oldest)) return facts;
    const former = findFormerName(oldest, await listNewest());
    const period = former && shortenPeriod(facts, former);
    if (former === undefined || period === 0) return facts;
    return { ...facts, former: await readFacts(await takeInventoryOf(former.node), { ...terms, period }) };
  };
  return async (inventory: Inventory, terms: HistoryTerms): Promise<History> =>
    buildHistory(await readFacts(inventory, terms));
}

async function readKeptFacts(inventory: Inventory, terms: HistoryTerms): Promise<HistoryFacts> {
  const { rows, request, catalogue } = inventory;
  const record = { ...inventory, now: request.now };
  return {
    ...terms,
    backups: rows.filter(({ shouldExist }) => shouldExist).map((row) => toHistoryBackup(row, record)),
    recoveries: listRecoveries(request.node, await catalogue.readRestoreLog()),
  };
}

/** The backups of a history are at most a pruning window apart. With four-hourly backups, this is 166 days. */
const MAX_EXPIRED_IN_A_ROW = 1000;

/** Looks among the period's backups before the oldest kept one for those that did not simply expire. */
async function addLostBeginning(inventory: Inventory, facts: HistoryFacts): Promise<HistoryFacts> {
  const { vault, node, now } = inventory.request;
  const inPeriod = selectBackupsInPeriod(facts).map(({ manifest }) => manifest);
  const oldest = inPeriod.at(-1);
  if (facts.period === undefined || oldest === undefined || !hasPruned(oldest)) return facts;
  const periodStartMs = facts.period === 'forever' ? -Infinity : getNewestMs(facts) - facts.period * 1000;
  const keptBefore = Math.max(0, ...facts.backups.map(({ manifest: { seq } }) => (seq < oldest.seq ? seq : 0)));
  const newestFirst = Array.from({ length: oldest.seq - keptBefore - 1 }, (_, n) => oldest.seq - 1 - n);
  const read = async (seq: number) => ({ seq, tombstone: await tryReadTombstone(vault, node, seq) });

  const givenUp: number[] = [];
  const missingManifests: Gap[] = [];
  for await (const { seq, tombstone } of mapLazilyInGrowingBatches(newestFirst, read)) {
    if ((givenUp.at(-1) ?? oldest.seq) - seq > MAX_EXPIRED_IN_A_ROW) break;
    // With neither a row nor a tombstone, nothing says what the backup had.
    if (tombstone === undefined) {
      const to = missingManifests.at(-1)?.from === seq + 1 ? missingManifests.pop()?.to : undefined;
      missingManifests.push({ node, from: seq, to: to ?? seq });
    } else if (Date.parse(tombstone.expiredAt) < periodStartMs) break;
    else if (isGivenUp(tombstone)) givenUp.push(seq);
  }
  if (givenUp.length === 0) return { ...facts, missingManifests };
  const lost = await takeInventory({ ...inventory.request, scope: givenUp });
  const added = lost.rows.map((row) => toHistoryBackup(row, { ...lost, now }));
  return { ...facts, missingManifests, backups: [...added, ...facts.backups] };
}

const getNewestMs = (facts: HistoryFacts): number =>
  Date.parse(selectBackupsInPeriod(facts)[0]?.manifest.sealedAt ?? '');

type Backup = HistoryFacts['backups'][number]['manifest'];

/** The newest backup of the node whose backups ended last before `oldest`, and had the same participant or sequencer. */
function findFormerName(oldest: Backup, newestOfEach: readonly (Manifest | undefined)[]): Manifest | undefined {
  const listIdentities = (backup: Backup) =>
    backup.components.flatMap(({ component, role }) =>
      getHistoryUnit(role) ? (readNotes(backup, component).identity ?? []) : [],
    );
  const identities = listIdentities(oldest);
  // A node in RDS and its archive have the same identity, and are no names of each other.
  const isInRds = (backup: Backup) => listData(backup, 'aws').length > 0;
  return newestOfEach
    .filter((each) => each !== undefined)
    .filter((each) => each.node !== oldest.node && Date.parse(each.sealedAt) < Date.parse(oldest.sealedAt))
    .filter((each) => isInRds(each) === isInRds(oldest) && listIdentities(each).some((id) => identities.includes(id)))
    .toSorted((a, b) => Date.parse(a.sealedAt) - Date.parse(b.sealedAt))
    .at(-1);
}

/** What is left of the period at the former name's newest backup. 0 if nothing is. */
function shortenPeriod(facts: HistoryFacts, former: Manifest): HistoryFacts['period'] {
  if (typeof facts.period !== 'number') return facts.period;
  return Math.max(0, facts.period - (getNewestMs(facts) - Date.parse(former.sealedAt)) / 1000);
}
