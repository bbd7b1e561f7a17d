import { deflateSync, inflateSync } from 'node:zlib';
import { tryOrUndefined } from '#core/errors.ts';
import type { QueryFacts } from '#core/ports.ts';
import type { FactRow } from '#core/sets/facts.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { requireSingleRow, requireTableRows, requireText } from '../shared/tables.ts';
import { NODE_TABLE } from './positions.ts';
import { readUnlessPositionUnclear } from './relations.ts';
import {
  decodeBytea,
  encodeTopologySnapshot,
  findStoreName,
  isAccepted,
  isSynchronizerStore,
  NAMESPACE_DELEGATION,
  OWN_STORE,
  OWNER_TO_KEY,
  queryStores,
  TOPOLOGY,
} from './topology.ts';

// From Canton 3.7 on, a key change reaches only its synchronizer's topology store. Splice exports the node's own.

/** The topology transactions from which a participant's present keys follow, in the order in which Canton takes them. */
export interface KeyHistory {
  readonly rows: readonly FactRow[];
  /** Of the last key mapping. */
  readonly serial: number;
  /** False if a mapping between two others is missing. Canton rejects such a history. */
  readonly isComplete: boolean;
}

/** The start of the id of the synchronizer to which Splice onboards a participant. */
const GLOBAL_SYNCHRONIZER = 'global-domain::';

export const isMappingOf = (row: FactRow, member: string): boolean =>
  row['transaction_type'] === OWNER_TO_KEY && decodeBytea(row, 'instance').includes(member);

const getSerial = (row: FactRow): number => Number(row['serial_counter'] ?? 1);
const getHash = (row: FactRow) => row['tx_hash'] ?? row['instance'];

/**
 * `rows`: the accepted delegations and key mappings of the participant's namespace, from all stores. `stores`: the rows
 * of `common_static_strings`. Undefined if `member` has no key mapping.
 */
export function selectKeyHistory(
  rows: readonly FactRow[],
  stores: readonly FactRow[],
  member: string,
): KeyHistory | undefined {
  const isOwnMapping = (row: FactRow) => isMappingOf(row, member);
  const listSerials = (some: readonly FactRow[]) => [...new Set(some.filter(isOwnMapping).map(getSerial))];
  const findLastSerial = (some: readonly FactRow[]) => Math.max(0, ...listSerials(some));

  const inOrder = rows.toSorted((a, b) => Number(a['id']) - Number(b['id']));
  const byStore = Map.groupBy(inOrder, (row) => findStoreName(row, stores) ?? '');
  const own = byStore.get(OWN_STORE) ?? [];
  const synchronizers = [...byStore].filter(([name, some]) => isSynchronizerStore(name) && some.some(isOwnMapping));
  const global = synchronizers.filter(([name]) => name.startsWith(GLOBAL_SYNCHRONIZER));
  const [confirmed = []] = (global.length > 0 ? global : synchronizers)
    .map(([, some]) => some.filter((row) => isOwnMapping(row) || row['transaction_type'] === NAMESPACE_DELEGATION))
    .toSorted((a, b) => findLastSerial(b) - findLastSerial(a));

  const isIn = (some: readonly FactRow[], row: FactRow) => some.some((other) => getHash(other) === getHash(row));
  const lastConfirmed = confirmed.findLast(isOwnMapping);
  const isOwnCurrent =
    lastConfirmed === undefined || isIn(own, lastConfirmed) || findLastSerial(own) > getSerial(lastConfirmed);

  // A synchronizer has no mapping from before the participant joined it. Of the others, its copies say when they ended.
  const firstConfirmed = Math.min(...listSerials(confirmed));
  const earlier = own.flatMap((row) =>
    isOwnMapping(row) && getSerial(row) >= firstConfirmed
      ? confirmed.filter((other) => getHash(other) === getHash(row))
      : [row],
  );
  const selected = isOwnCurrent ? own : [...new Set([...earlier, ...confirmed.filter((row) => !isIn(earlier, row))])];

  const serials = listSerials(selected);
  if (serials.length === 0) return undefined;
  const serial = Math.max(...serials);
  return { rows: selected, serial, isComplete: isOwnCurrent || serial - Math.min(...serials) + 1 === serials.length };
}

const KEY_HISTORY_COLUMNS =
  'id store_id transaction_type serial_counter sequenced valid_from valid_until rejection_reason instance tx_hash';

const SERIAL_NOTE = 'presentKeySerial';
const HISTORY_NOTE = 'keyHistory';

/** A manifest repeats every note. This is enough for about forty key changes. */
const MAX_NOTE_CHARS = 16_000;
const MAX_HISTORY_BYTES = 2 ** 20;

/**
 * Notes a participant's key changes, which its network has published, so that any kind of backup can supply them. Of a
 * mediator, it notes only how many there were.
 */
export async function queryKeyHistoryNotes(query: QueryFacts): Promise<Record<string, string>> {
  const facts = await query([{ table: NODE_TABLE, columns: ['identifier', 'namespace'] }]);
  const [identifier, namespace] =
    readUnlessPositionUnclear(() => {
      const node = requireSingleRow(facts, NODE_TABLE);
      return ['identifier', 'namespace'].map((column) => requireText(node, NODE_TABLE, column));
    }) ?? [];
  if (identifier === undefined || namespace === undefined) return {};

  const stores = await queryStores(query);
  if (stores.length === 0) return {};

  // These are the leading columns of an index. A delegation has no identifier.
  const where = {
    store_id: stores.flatMap(({ id }) => id ?? []),
    transaction_type: [NAMESPACE_DELEGATION, OWNER_TO_KEY],
    namespace: [namespace],
    identifier: ['', identifier],
    is_proposal: ['f'],
  };
  const found = await query([{ table: TOPOLOGY, columns: KEY_HISTORY_COLUMNS.split(' '), where }]);
  const rows = readUnlessPositionUnclear(() => requireTableRows(found, TOPOLOGY))?.filter(isAccepted);
  const selectOf = (prefix: string) => rows && selectKeyHistory(rows, stores, `${prefix}::${identifier}::${namespace}`);
  const history = selectOf('PAR');
  if (history === undefined) {
    const serial = selectOf('MED')?.serial ?? 1;
    return serial === 1 ? {} : { [SERIAL_NOTE]: String(serial) };
  }

  const serialNote = { [SERIAL_NOTE]: String(history.serial) };
  if (history.serial === 1) return serialNote;
  if (!history.isComplete) return { ...serialNote, [HISTORY_NOTE]: 'incomplete' };

  const packed = deflateSync(encodeTopologySnapshot(history.rows)).toString('base64');
  return { ...serialNote, [HISTORY_NOTE]: packed.length > MAX_NOTE_CHARS ? 'too long' : packed };
}

/** What a backup has noted about a participant's key changes. An absent field is not known. */
export interface NotedKeyHistory {
  readonly serial: number | undefined;
  /** Canton's `StoredTopologyTransactions`. */
  readonly snapshot: Buffer | undefined;
  /** The database itself lacks a part. */
  readonly isIncomplete: boolean;
}

export function getNotedKeyHistory(facts: Readonly<Record<string, string>>, component: string): NotedKeyHistory {
  // Earlier releases have noted the serial only up to Canton 3.6.
  const serial = facts[`${component}.${SERIAL_NOTE}`] ?? facts[`${component}.keySerial`];
  const packed = facts[`${component}.${HISTORY_NOTE}`] ?? '';
  return {
    serial: serial === undefined ? undefined : Number(serial),
    snapshot: tryOrUndefined(() => inflateSync(Buffer.from(packed, 'base64'), { maxOutputLength: MAX_HISTORY_BYTES })),
    isIncomplete: packed === 'incomplete',
  };
}

/** The two fields of the identities that a backup's notes can bring up to date. Undefined if no key has changed. */
export function findKeyHistoryFields({ components, facts }: Manifest) {
  const component = components.find(({ role }) => role === 'participant')?.component ?? '';
  const id = facts[`${component}.identity`]?.replace(/^(PAR::)?/, 'PAR::');
  const { snapshot } = getNotedKeyHistory(facts, component);
  return id === undefined || snapshot === undefined
    ? undefined
    : { id, authorizedStoreSnapshot: snapshot.toString('base64') };
}
