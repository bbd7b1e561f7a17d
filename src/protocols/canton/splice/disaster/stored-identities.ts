import type { FactRow } from '#core/sets/facts.ts';
import type { DumpedRow } from '#io/postgres/dumped-rows.ts';
import { encodeMessage, unwrapVersionedMessage, wrapVersionedMessage } from '../../protobuf.ts';
import type { IdentitiesDump } from '../identities-schema.ts';

const NODE = 'common_node_id';
const PUBLIC = 'common_crypto_public_keys';
const PRIVATE = 'common_crypto_private_keys';
const IN_KMS = 'common_kms_metadata_store';
const STRINGS = 'common_static_strings';
const TOPOLOGY = 'common_topology_transactions';

/** The tables that hold a Canton node's id, keys and topology (Canton 3.3 to 3.5: `V1_1__initial.sql`). */
export const IDENTITY_TABLES: readonly string[] = [NODE, PUBLIC, PRIVATE, IN_KMS, STRINGS, TOPOLOGY];

/** Throws an error with the reason why a database yields no identities, and an optional remedy. */
export type Fail = (why: string, remedy?: string) => never;

/**
 * Builds the identities dump that Splice imports, from the rows of a participant's database. It matches what the
 * validator app exports from a running participant, except that it has no app version.
 */
export async function buildIdentitiesFromRows(rows: AsyncIterable<DumpedRow>, fail: Fail): Promise<IdentitiesDump> {
  const databases = await groupIdentityRows(rows);
  const nodes = [...databases].filter(
    ([, stored]) => stored[NODE]?.length === 1 && listActiveOwnerToKeyMappings(stored).length === 1,
  );
  const [[, stored] = [undefined, undefined], another] = nodes;
  if (stored === undefined) return fail(explainMissingIdentities([...databases.values()]));
  if (another !== undefined) {
    const names = nodes.map(([database]) => database).join(', ');
    fail(`it has several participants, in the databases ${names}`, 'Dump only one of them, with `pg_dump`.');
  }
  return {
    id: `PAR::${getNodeId(stored)}`,
    keys: extractKeys(stored, fail),
    authorizedStoreSnapshot: encodeTopologySnapshot(stored).toString('base64'),
  };
}

type RowsByTable = Partial<Record<string, FactRow[]>>;

async function groupIdentityRows(rows: AsyncIterable<DumpedRow>): Promise<Map<string, RowsByTable>> {
  const databases = new Map<string, RowsByTable>();
  for await (const { database, table, row } of rows) {
    const stored = databases.getOrInsert(database, {});
    // Keep only this node's topology transactions in memory, not the whole network's.
    if (table !== TOPOLOGY || isOwnTopologyTransaction(row, stored)) (stored[table] ??= []).push(row);
  }
  return databases;
}

/** Returns the node's id as `name::namespace`. */
const getNodeId = (stored: RowsByTable): string =>
  (stored[NODE] ?? []).map(({ identifier, namespace }) => `${identifier}::${namespace}`).join();

/** Values of the `transaction_type` column of topology transactions, from `TopologyMapping.Code` in Canton. */
const NAMESPACE_DELEGATION = '1';
const OWNER_TO_KEY = '4';

/** Needs the node's row from `common_node_id`, which was read earlier because `pg_dump` sorts tables by name. */
const isOwnTopologyTransaction = (row: FactRow, stored: RowsByTable): boolean =>
  [NAMESPACE_DELEGATION, OWNER_TO_KEY].includes(row['transaction_type'] ?? '') &&
  row['namespace'] === stored[NODE]?.[0]?.['namespace'] &&
  row['is_proposal'] === 'f' &&
  row['rejection_reason'] === null &&
  isAuthorizedStore(row['store_id'], stored[STRINGS] ?? []);

/** Canton's authorized store holds what the node signed itself. Rows give its name up to 3.4, and later its number. */
const isAuthorizedStore = (storeNameOrId: string | null | undefined, stringTableRows: readonly FactRow[]): boolean =>
  storeNameOrId === AUTHORIZED ||
  stringTableRows.some(
    ({ id, string, source }) => id === storeNameOrId && string === AUTHORIZED && source === TOPOLOGY_STORES,
  );

const AUTHORIZED = 'Authorized';
const TOPOLOGY_STORES = '3';

/** The valid transactions that say which keys the participant uses. Splice needs exactly one. */
const listActiveOwnerToKeyMappings = (stored: RowsByTable): readonly FactRow[] =>
  (stored[TOPOLOGY] ?? []).filter(
    (row) =>
      row['transaction_type'] === OWNER_TO_KEY &&
      row['valid_until'] === null &&
      decodeByteaColumn(row, 'instance').includes(`PAR::${getNodeId(stored)}`),
  );

function explainMissingIdentities(databases: readonly RowsByTable[]): string {
  const names = databases.flatMap((stored) => (stored[NODE]?.length === 1 ? [getNodeId(stored)] : []));
  return names.length === 0
    ? 'it has no identity of a Canton node'
    : `it has ${names.join(', ')}, but no keys that a participant of this name uses`;
}

/** Splice also omits this key, which belongs to a super validator's CometBFT node. */
const GOVERNANCE_KEY = 'cometbft-governance-keys';

function extractKeys(stored: RowsByTable, fail: Fail): IdentitiesDump['keys'] {
  return (stored[PUBLIC] ?? [])
    .filter(({ name }) => name !== GOVERNANCE_KEY)
    .flatMap((key): IdentitiesDump['keys'] => {
      const name = typeof key['name'] === 'string' ? { name: key['name'] } : {};
      const privateKeyRow = stored[PRIVATE]?.find(({ key_id }) => key_id === key['key_id']);
      const inKms = stored[IN_KMS]?.find(({ fingerprint }) => fingerprint === key['key_id']);
      if (typeof inKms?.['kms_key_id'] === 'string') {
        return [{ type: inKms['purpose'] === SIGNING ? 'signing' : 'encryption', keyId: inKms['kms_key_id'], ...name }];
      }
      // A public key without a private key belongs to another node.
      return privateKeyRow === undefined
        ? []
        : [{ keyPair: encodeKeyPair(key, privateKeyRow, fail).toString('base64'), ...name }];
    });
}

const SIGNING = '0';

/** `CryptoKeyPair` in Canton. Versions from 3.4 on ignore the public key, and older ones need it. */
function encodeKeyPair(publicKey: FactRow, privateKey: FactRow, fail: Fail): Buffer {
  const { wrapper_key_id: wrapper, purpose } = privateKey;
  if (typeof wrapper === 'string') {
    fail(
      `its private keys are encrypted with the KMS key ${wrapper}`,
      'Only a participant that may use this key can read them: docs/protocols/splice-disasters.md says how.',
    );
  }
  const [open, secret] = [publicKey, privateKey].map((key) => unwrapVersionedMessage(decodeByteaColumn(key, 'data')));
  if (open === undefined || secret === undefined) {
    return fail('its keys have a format that only newer versions of Canton know', 'Update ledgerhold.');
  }
  return wrapVersionedMessage(encodeMessage([purpose === SIGNING ? 1 : 2, encodeMessage([1, open], [2, secret])]));
}

/** Encodes Canton's `StoredTopologyTransactions`. The stored transactions are already in the right encoding. */
function encodeTopologySnapshot({ [TOPOLOGY]: rows = [] }: RowsByTable): Buffer {
  const inOrder = rows.toSorted((a, b) => Number(a['id']) - Number(b['id']));
  const items = inOrder.map((row) =>
    encodeMessage(
      [1, encodeTimestamp(row['valid_from'])],
      [2, encodeTimestamp(row['valid_until'])],
      [3, decodeByteaColumn(row, 'instance')],
      [4, encodeTimestamp(row['sequenced'])],
    ),
  );
  return wrapVersionedMessage(encodeMessage(...items.map((item) => [1, item] as const)));
}

/** Microseconds since 1970 as Protocol Buffers' `Timestamp`. */
function encodeTimestamp(microseconds: string | null | undefined): Buffer | undefined {
  if (typeof microseconds !== 'string') return undefined;
  const all = BigInt(microseconds);
  const rest = ((all % MILLION) + MILLION) % MILLION;
  return encodeMessage([1, (all - rest) / MILLION], [2, rest * 1000n]);
}

const MILLION = 1_000_000n;

/** A `bytea` in PostgreSQL's text format: `\x` and hexadecimal digits. */
const decodeByteaColumn = (row: FactRow, column: string): Buffer => Buffer.from((row[column] ?? '').slice(2), 'hex');
