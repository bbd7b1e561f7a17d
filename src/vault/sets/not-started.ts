import { readOrElse } from '#core/errors.ts';
import { areAddressesKnownToDiffer } from '#core/restore/backup-guard.ts';
import type { Facts } from '#core/sets/facts.ts';
import { GENERATION_ROLES, listNotStarted } from '#core/sets/generations.ts';
import { getReadingIfKnown, type Reader } from '#core/sets/positions.ts';
import { BASELINE_SEARCH_BUDGET, getBaselineSearchCost, getObservedReading } from '#core/sets/probed.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { type QueriedDatabase, selectWaitingComponents } from '#protocols/canton/successors.ts';
import { readIfIntact } from '../logs/documents.ts';
import { readSourceAddressesFromReceipts } from './config-facts.ts';
import { readManifestsNewestFirst } from './newest.ts';

export interface SurveyedDatabase extends Reader {
  /** As its receipts record it. */
  readonly address: string;
  readonly readPositions: () => Promise<Facts>;
}

/** The components of a successor synchronizer that has not started. A database that cannot be read is not one of them. */
export async function findNotStarted(
  openVault: () => Promise<Vault>,
  node: string,
  databases: readonly SurveyedDatabase[],
  concurrency: number,
): Promise<string[]> {
  const query = async (database: SurveyedDatabase): Promise<QueriedDatabase> => {
    const facts = await readOrElse(
      async () => database.readPositions(),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the component is then backed up, and its capture reports the failure
      () => undefined,
    );
    return { ...database, facts: facts ?? {} };
  };
  const ofCanton = databases.filter(({ role }) => role !== 'app');
  const waiting = selectWaitingComponents(await mapConcurrent(ofCanton, query, concurrency));
  if (waiting.length === 0) return [];

  // The address of an RDS instance that a started component shares says nothing about the successor's database.
  const started = databases.filter(({ component }) => !waiting.includes(component));
  const addresses = databases
    .map(({ address }) => address)
    .filter((address) => started.every((each) => areAddressesKnownToDiffer(each.address, address)));

  return (await hadPositions(await openVault(), node, waiting, addresses)) ? [] : waiting;
}

/**
 * Whether an earlier backup has a position for one of a synchronizer's databases, under its component's name or at its
 * address. A receipt that cannot be read counts as one with a position.
 */
async function hadPositions(
  vault: Vault,
  node: string,
  names: readonly string[],
  addresses: readonly string[],
): Promise<boolean> {
  const isGivenAddress = (address: string | undefined): boolean =>
    address !== undefined && addresses.some((each) => !areAddressesKnownToDiffer(each, address));

  let budget = BASELINE_SEARCH_BUDGET;
  for await (const { value: backup } of readManifestsNewestFirst(vault, node)) {
    const components = backup.components.filter(({ role }) => GENERATION_ROLES.includes(role));
    const captured = await readSourceAddressesFromReceipts(vault, { ...backup, components });

    for (const { component, end } of components) {
      if (!names.includes(component) && !isGivenAddress(captured.get(component))) continue;
      const receipt = await readIfIntact(vault, end.key, EndReceipt);
      if (receipt === undefined) return true;
      const counters = getReadingIfKnown(getObservedReading(receipt.value))?.counters ?? [];
      if (counters.length > 0) return true;
    }

    // That backup's run has searched the older ones.
    const wasSearched = names.every((name) => listNotStarted(backup).includes(name));
    budget -= getBaselineSearchCost(backup);
    if (wasSearched || budget <= 0) break;
  }
  return false;
}
