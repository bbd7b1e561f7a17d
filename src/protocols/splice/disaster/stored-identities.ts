import type { FactRow } from '../../../core/sets/facts.ts';
import type { DumpedRow } from '../../../io/postgres/dumped-rows.ts';
import { message, unversioned, versioned } from '../../canton/protobuf.ts';
import type { IdentitiesDump } from '../identities-schema.ts';

const NODE = 'common_node_id';
const PUBLIC = 'common_crypto_public_keys';
const PRIVATE = 'common_crypto_private_keys';
const IN_KMS = 'common_kms_metadata_store';
const STRINGS = 'common_static_strings';
const TOPOLOGY = 'common_topology_transactions';

/** Where a Canton node stores who it is, its keys and its topology (Canton 3.3 to 3.5: `V1_1__initial.sql`). */
export const IDENTITY_TABLES: readonly string[] = [NODE, PUBLIC, PRIVATE, IN_KMS, STRINGS, TOPOLOGY];

/** Ends with the reason why a database does not give identities, and perhaps with what to do. */
export type Refuse = (why: string, remedy?: string) => never;

/**
 * Makes what Splice imports from a participant's database: the same as its validator app gets from the running participant,
 * but without the app's version.
 */
export async function storedIdentities(rows: AsyncIterable<DumpedRow>, refuse: Refuse): Promise<IdentitiesDump> {
  const databases = await databasesIn(rows);
  const nodes = [...databases].filter(([, stored]) => stored[NODE]?.length === 1 && ownKeys(stored).length === 1);
  const [[, stored] = [undefined, undefined], another] = nodes;
  if (stored === undefined) return refuse(whyNone([...databases.values()]));
  if (another !== undefined) {
    const names = nodes.map(([database]) => database).join(', ');
    refuse(`it has several participants, in the databases ${names}`, 'Dump one of them alone, with `pg_dump`.');
  }
  return {
    id: `PAR::${nameIn(stored)}`,
    keys: keysOf(stored, refuse),
    authorizedStoreSnapshot: snapshotOf(stored).toString('base64'),
  };
}

/** Rows by table. */
type Stored = Partial<Record<string, FactRow[]>>;

async function databasesIn(rows: AsyncIterable<DumpedRow>): Promise<Map<string, Stored>> {
  const databases = new Map<string, Stored>();
  for await (const { database, table, row } of rows) {
    const stored = databases.get(database) ?? {};
    databases.set(database, stored);
    // Of the whole network's topology, only this node's is kept in memory.
    if (table !== TOPOLOGY || isOwn(row, stored)) (stored[table] ??= []).push(row);
  }
  return databases;
}

/** `name::namespace` of the node. */
const nameIn = (stored: Stored): string =>
  (stored[NODE] ?? []).map(({ identifier, namespace }) => `${identifier}::${namespace}`).join();

/** `TopologyMapping.Code` in Canton. */
const NAMESPACE_DELEGATION = '1';
const OWNER_TO_KEY = '4';

/** Whether a transaction belongs to the snapshot. `pg_dump` sorts tables by name, so the node's own row came before. */
const isOwn = (row: FactRow, stored: Stored): boolean =>
  [NAMESPACE_DELEGATION, OWNER_TO_KEY].includes(row['transaction_type'] ?? '') &&
  row['namespace'] === stored[NODE]?.[0]?.['namespace'] &&
  row['is_proposal'] === 'f' &&
  row['rejection_reason'] === null &&
  isAuthorizedStore(row['store_id'], stored[STRINGS] ?? []);

/** The store of what the node itself has signed. Up to Canton 3.4 its name stands in each row, later its number. */
const isAuthorizedStore = (store: string | null | undefined, strings: readonly FactRow[]): boolean =>
  store === AUTHORIZED ||
  strings.some(({ id, string, source }) => id === store && string === AUTHORIZED && source === TOPOLOGY_STORES);

const AUTHORIZED = 'Authorized';
const TOPOLOGY_STORES = '3';

/** The valid transactions that say which keys the participant uses. Splice needs exactly one. */
const ownKeys = (stored: Stored): readonly FactRow[] =>
  (stored[TOPOLOGY] ?? []).filter(
    (row) =>
      row['transaction_type'] === OWNER_TO_KEY &&
      row['valid_until'] === null &&
      bytesIn(row, 'instance').includes(`PAR::${nameIn(stored)}`),
  );

function whyNone(databases: readonly Stored[]): string {
  const names = databases.flatMap((stored) => (stored[NODE]?.length === 1 ? [nameIn(stored)] : []));
  return names.length === 0
    ? 'it has no identity of a Canton node'
    : `it has ${names.join(', ')}, but no keys that a participant of this name uses`;
}

/** Splice leaves it out too: it belongs to the CometBFT node of a super validator. */
const GOVERNANCE_KEY = 'cometbft-governance-keys';

function keysOf(stored: Stored, refuse: Refuse): IdentitiesDump['keys'] {
  return (stored[PUBLIC] ?? [])
    .filter(({ name }) => name !== GOVERNANCE_KEY)
    .flatMap((key): IdentitiesDump['keys'] => {
      const name = typeof key['name'] === 'string' ? { name: key['name'] } : {};
      const own = stored[PRIVATE]?.find(({ key_id }) => key_id === key['key_id']);
      const inKms = stored[IN_KMS]?.find(({ fingerprint }) => fingerprint === key['key_id']);
      if (typeof inKms?.['kms_key_id'] === 'string') {
        return [{ type: inKms['purpose'] === SIGNING ? 'signing' : 'encryption', keyId: inKms['kms_key_id'], ...name }];
      }
      // Without a private key it belongs to somebody else.
      return own === undefined ? [] : [{ keyPair: keyPair(key, own, refuse).toString('base64'), ...name }];
    });
}

const SIGNING = '0';

/** `CryptoKeyPair` in Canton. Versions from 3.4 on ignore the public key, and older ones need it. */
function keyPair(publicKey: FactRow, privateKey: FactRow, refuse: Refuse): Buffer {
  const { wrapper_key_id: wrapper, purpose } = privateKey;
  if (typeof wrapper === 'string') {
    refuse(
      `its private keys are encrypted with the KMS key ${wrapper}`,
      'Only a participant that may use this key can read them: docs/protocols/splice-disasters.md says how.',
    );
  }
  const [open, secret] = [publicKey, privateKey].map((key) => unversioned(bytesIn(key, 'data')));
  if (open === undefined || secret === undefined) {
    return refuse('its keys have a form that only newer versions of Canton know', 'Update ledgerhold.');
  }
  return versioned(message([purpose === SIGNING ? 1 : 2, message([1, open], [2, secret])]));
}

/** `StoredTopologyTransactions` in Canton. The transactions are stored in the form that they have there. */
function snapshotOf({ [TOPOLOGY]: rows = [] }: Stored): Buffer {
  const inOrder = rows.toSorted((a, b) => Number(a['id']) - Number(b['id']));
  const items = inOrder.map((row) =>
    message(
      [1, timestamp(row['valid_from'])],
      [2, timestamp(row['valid_until'])],
      [3, bytesIn(row, 'instance')],
      [4, timestamp(row['sequenced'])],
    ),
  );
  return versioned(message(...items.map((item) => [1, item] as const)));
}

/** Microseconds since 1970 as Protocol Buffers' `Timestamp`. */
function timestamp(microseconds: string | null | undefined): Buffer | undefined {
  if (typeof microseconds !== 'string') return undefined;
  const all = BigInt(microseconds);
  const rest = ((all % MILLION) + MILLION) % MILLION;
  return message([1, (all - rest) / MILLION], [2, rest * 1000n]);
}

const MILLION = 1_000_000n;

/** A `bytea` in PostgreSQL's text format: `\x` and hexadecimal digits. */
const bytesIn = (row: FactRow, column: string): Buffer => Buffer.from((row[column] ?? '').slice(2), 'hex');
