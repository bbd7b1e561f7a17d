import { ignoreError } from '#core/errors.ts';
import type { QueryFacts } from '#core/ports.ts';
import { buildInventoryNotes, type CantonInventory } from '#core/rotation/inventory.ts';
import type { KeyChange } from '#core/rotation/key-log.ts';
import { buildKeyNotes, type NodeKeys } from '#core/rotation/node-keys.ts';
import type { FactQuery, Facts } from '#core/sets/facts.ts';
import { PositionUnclear, requireSingleRow, requireTableRows, requireText } from '../shared/tables.ts';
import { buildKeyLog } from './announced-keys.ts';
import { queryInstallationNotes } from './installation.ts';
import { queryKeyHistoryNotes } from './key-history.ts';
import { KEY_QUERIES, readPrivateKeyIds } from './keys.ts';
import { queryActiveSequencers } from './orderer/active-sequencers.ts';
import { buildRestartNotes, queryRestartState } from './orderer/state.ts';
import { NODE_TABLE, readNodeId } from './positions.ts';
import { queryPruningNotes } from './pruning.ts';
import { queryMemberNotes } from './refusals.ts';
import { readUnlessPositionUnclear } from './relations.ts';
import {
  buildSchemaNotes,
  isCanton37OrLater,
  readSchema,
  readSchemaVersion,
  SCHEMA_QUERIES,
  VERSION_QUERIES,
} from './schema.ts';
import { buildSynchronizerNote, querySynchronizers } from './synchronizers.ts';
import {
  decodeBytea,
  findStoreName,
  isAccepted,
  isSynchronizerStore,
  OWN_STORE,
  OWNER_TO_KEY,
  queryStores,
  TOPOLOGY,
} from './topology.ts';
import { queryUpgradeWindowNote } from './upgrade-window.ts';

const PACKAGES = 'par_daml_packages';
const PACKAGE_NAMES = 'par_daml_packages_names';
const DARS = 'par_dars';

/** As many digits as Canton's console and log show of an id. */
const PACKAGE_ID_LENGTH = 12;

const NODE_QUERY: FactQuery = { table: NODE_TABLE, columns: ['identifier', 'namespace'] };
const QUERIES: readonly FactQuery[] = [
  ...VERSION_QUERIES,
  ...KEY_QUERIES,
  { table: PACKAGES, columns: ['package_id'] },
  { table: PACKAGES, as: PACKAGE_NAMES, columns: ['package_id', 'name', 'version'] },
  { table: DARS, columns: ['main_package_id', 'name', 'version'] },
  NODE_QUERY,
];

/** Reads a database's inventory. A part whose tables are missing or unclear is left out, and never fails a backup. */
export async function queryInventory(query: QueryFacts): Promise<CantonInventory & Partial<Pick<NodeKeys, 'kmsKeys'>>> {
  const facts = await query(QUERIES);
  return {
    ...readUnlessPositionUnclear(() => readPrivateKeyIds(facts)),
    packages: readUnlessPositionUnclear(() => readPackages(facts)),
    ...(await queryKeySerials(facts, query).catch(ignoreError(PositionUnclear))),
  };
}

export async function queryInventoryNotes(query: QueryFacts): Promise<Record<string, string>> {
  const { keys = [], kmsKeys = [], ...inventory } = await queryInventory(query);
  return {
    ...buildKeyNotes({ keys, kmsKeys }),
    ...buildInventoryNotes(inventory),
    ...(await queryKeyHistoryNotes(query)),
    ...(await queryMemberNotes(query)),
    ...buildSchemaNotes(readSchema(await query(SCHEMA_QUERIES))),
    ...(await queryPruningNotes(query)),
    ...(await queryInstallationNotes(query)),
    ...buildRestartNotes(await queryRestartState(query)),
    ...buildRestartNotes({ activeSequencers: await queryActiveSequencers(query) }),
    ...(await queryUpgradeWindowNote(query)),
    ...buildSynchronizerNote(await querySynchronizers(query)),
  };
}

/** The id of the node whose database this is, if it is certainly not `id`. */
export async function queryOtherIdentity(query: QueryFacts, id: string | undefined): Promise<string | undefined> {
  const prefix = (['PAR', 'MED', 'SEQ'] as const).find((each) => id?.startsWith(`${each}::`));
  if (prefix === undefined) return undefined;
  const facts = await query([NODE_QUERY]);
  const found = readUnlessPositionUnclear(() => readNodeId(prefix, facts));
  return found === id ? undefined : found;
}

/** Either table is enough: a participant may have more packages than a query returns. */
function readPackages(facts: Facts): string[] | undefined {
  const [packages, dars, named] = [PACKAGES, DARS, PACKAGE_NAMES].map((table) =>
    readUnlessPositionUnclear(() => requireTableRows(facts, table)),
  );
  if (packages === undefined && dars === undefined) return undefined;
  const names = new Map([
    ...(packages ?? []).map((row) => [requireText(row, PACKAGES, 'package_id'), ''] as const),
    // Without the list of DARs, any package may be one's main package.
    ...(dars ?? named ?? []).map(
      (row) =>
        [requireText(row, DARS, dars ? 'main_package_id' : 'package_id'), `=${row['name']}-${row['version']}`] as const,
    ),
  ]);
  return [...names].map(([id, name]) => `${id.slice(0, PACKAGE_ID_LENGTH)}${name.replaceAll(/\s/g, '_')}`).sort();
}

async function queryKeySerials(facts: Facts, query: QueryFacts): Promise<CantonInventory> {
  // These versions make a key change in its synchronizer's store, which a restored node gets back as it catches up.
  if (isCanton37OrLater(readSchemaVersion(facts))) return {};
  const node = requireSingleRow(facts, NODE_TABLE);
  const stores = await queryStores(query);
  if (stores.length === 0) return {};
  // These are the leading columns of an index. The table has every party of the network.
  const where = {
    store_id: stores.flatMap(({ id }) => id ?? []),
    transaction_type: [OWNER_TO_KEY],
    namespace: [requireText(node, NODE_TABLE, 'namespace')],
    identifier: [requireText(node, NODE_TABLE, 'identifier')],
    is_proposal: ['f'],
  };
  const found = await query([
    { table: TOPOLOGY, columns: ['store_id', 'rejection_reason'], max: 'serial_counter', where },
  ]);
  const accepted = requireTableRows(found, TOPOLOGY).filter(isAccepted);
  const findSerial = (matches: (store: string) => boolean) => {
    const rows = accepted.filter((row) => matches(findStoreName(row, stores) ?? ''));
    return rows.length === 0 ? undefined : Math.max(...rows.map((row) => Number(row['serial_counter'])));
  };
  const keySerial = findSerial((store) => store === OWN_STORE);
  const confirmedKeySerial = findSerial(isSynchronizerStore);

  const newest = Math.max(keySerial ?? 0, confirmedKeySerial ?? 0);
  const keyLog = newest > 1 ? await queryKeyLog(query, where, newest).catch(ignoreError(PositionUnclear)) : undefined;
  return { keySerial, confirmedKeySerial, ...(keyLog !== undefined && keyLog.length > 0 && { keyLog }) };
}

/** Every backup notes this many changes. One rotation of all of a participant's keys makes six. */
const LOGGED_KEY_CHANGES = 24;

async function queryKeyLog(query: QueryFacts, ofNode: FactQuery['where'], newestSerial: number): Promise<KeyChange[]> {
  const serials = Array.from({ length: LOGGED_KEY_CHANGES + 1 }, (_, index) => String(newestSerial - index));
  const columns = ['serial_counter', 'rejection_reason', 'instance'];
  const found = await query([{ table: TOPOLOGY, columns, where: { ...ofNode, serial_counter: serials } }]);

  const transactions = requireTableRows(found, TOPOLOGY)
    .filter(isAccepted)
    .map((row) => [Number(row['serial_counter']), decodeBytea(row, 'instance')] as const);
  return buildKeyLog(new Map(transactions));
}
