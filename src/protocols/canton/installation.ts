import type { QueryFacts } from '#core/ports.ts';
import { getRowsOfAllSchemas } from '../shared/tables.ts';
import { OFFSETS_QUERY, readNewestMigrationId } from './positions.ts';
import { readUnlessPositionUnclear } from './relations.ts';

/** The settings with which a Splice validator must be installed again. An absent one is not known. */
export interface Installation {
  readonly partyHint?: string | undefined;
  readonly nodeIdentifier?: string | undefined;
  readonly migrationId?: string | undefined;
  readonly version?: string | undefined;
}

const STORES = 'store_descriptors';
const ONE_STORE = 'one store';

/** Notes for the backup of a Splice app's database. Empty for any other. The network publishes all of these values. */
export async function queryInstallationNotes(query: QueryFacts): Promise<Record<string, string>> {
  const facts = await query([
    OFFSETS_QUERY,
    { table: STORES, columns: ['descriptor'] },
    // With many wallets, the stores exceed the row limit.
    { table: STORES, as: ONE_STORE, columns: [], max: 'descriptor' },
  ]);
  const stores = [STORES, ONE_STORE]
    .flatMap((name) => readUnlessPositionUnclear(() => getRowsOfAllSchemas(facts, name)) ?? [])
    .map(({ descriptor }) => descriptor ?? '');
  const findOnly = (pattern: RegExp): string | undefined => {
    const found = new Set(stores.flatMap((store) => pattern.exec(store)?.[1] ?? []));
    return found.size === 1 ? [...found][0] : undefined;
  };
  const partyHint = findOnly(/(?:"validatorParty"|"DbValidatorStore", ?"party"): ?"([\w-]+)::/);
  if (partyHint === undefined) return {};
  const nodeIdentifier = findOnly(/"participant": ?"PAR::([\w-]+)::/);
  const migrationId = readUnlessPositionUnclear(() => readNewestMigrationId(facts));
  return {
    partyHint,
    ...(nodeIdentifier !== undefined && { nodeIdentifier }),
    ...(migrationId !== undefined && { migrationId: String(migrationId) }),
  };
}

/** Reads the settings from the facts of a backup's manifest. */
export function getBackupInstallation(facts: Readonly<Record<string, string>>): Installation {
  const app = Object.keys(facts)
    .find((name) => name.endsWith('.partyHint'))
    ?.split('.')[0];
  return {
    partyHint: facts[`${app}.partyHint`],
    nodeIdentifier: facts[`${app}.nodeIdentifier`],
    migrationId: facts[`${app}.migrationId`],
    version: facts['identities.splice'],
  };
}
