import type { FactRow } from '#core/sets/facts.ts';
import type { DumpedRow } from '#io/postgres/dumped-rows.ts';
import { listAnnouncedKeys } from '../../announced-keys.ts';
import { isMappingOf, type KeyHistory, selectKeyHistory } from '../../key-history.ts';
import { encodeMessage, unwrapVersionedMessage, wrapVersionedMessage } from '../../protobuf.ts';
import {
  decodeBytea,
  encodeTopologySnapshot,
  findStoreName,
  isAccepted,
  NAMESPACE_DELEGATION,
  OWN_STORE,
  OWNER_TO_KEY,
  STRINGS,
  TOPOLOGY,
} from '../../topology.ts';
import type { IdentitiesDump } from '../identities-schema.ts';

const NODE = 'common_node_id';
const PUBLIC = 'common_crypto_public_keys';
const PRIVATE = 'common_crypto_private_keys';
const IN_KMS = 'common_kms_metadata_store';

/** The tables that hold a Canton node's id, keys and topology (Canton 3.3 to 3.5: `V1_1__initial.sql`). */
export const IDENTITY_TABLES: readonly string[] = [NODE, PUBLIC, PRIVATE, IN_KMS, STRINGS, TOPOLOGY];

/** Throws an error with the reason why a database yields no identities, and an optional remedy. */
export type Fail = (why: string, remedy?: string) => never;

/** The parts of the identities that Splice imports. */
export interface StoredIdentities {
  readonly id: string;
  /** `authorizedStoreSnapshot`. It has every key change, also those that the validator app's own export lacks. */
  readonly snapshot: string;
  /** Of the last key mapping in `snapshot`. */
  readonly serial: number;
  /** Why `snapshot` has only the participant's own store, and so names keys that it has replaced. */
  readonly problem: string | undefined;
  /** The fingerprints of the private keys, and the ids of those in a KMS. */
  readonly held: readonly string[];
  /** Fails if they are encrypted. */
  extractKeys(): IdentitiesDump['keys'];
}

/** Reads the identities from the rows of a participant's database. */
export async function readStoredIdentities(rows: AsyncIterable<DumpedRow>, fail: Fail): Promise<StoredIdentities> {
  const databases = await groupIdentityRows(rows);
  const nodes = [...databases].filter(([, stored]) => stored[NODE]?.length === 1 && findKeyHistory(stored));
  const [[, stored] = [undefined, undefined], another] = nodes;
  if (stored === undefined) return fail(explainMissingIdentities([...databases.values()]));
  if (another !== undefined) {
    const names = nodes.map(([database]) => database).join(', ');
    fail(`it has several participants, in the databases ${names}`, 'Dump only one of them, with `pg_dump`.');
  }

  const whole = findKeyHistory(stored);
  const problem = whole && findHistoryProblem(whole, stored);
  const ownRows = stored[TOPOLOGY]?.filter((row) => findStoreName(row, stored[STRINGS] ?? []) === OWN_STORE) ?? [];
  const history = problem === undefined ? whole : findKeyHistory({ ...stored, [TOPOLOGY]: ownRows });
  if (history === undefined) return fail(problem ?? explainMissingIdentities([stored]));

  return {
    id: `PAR::${getNodeId(stored)}`,
    snapshot: encodeTopologySnapshot(history.rows).toString('base64'),
    serial: history.serial,
    problem,
    held: listHeldKeys(stored),
    extractKeys: () => extractKeys(stored, fail),
  };
}

const findKeyHistory = (stored: RowsByTable): KeyHistory | undefined =>
  selectKeyHistory(stored[TOPOLOGY] ?? [], stored[STRINGS] ?? [], `PAR::${getNodeId(stored)}`);

const listHeldKeys = (stored: RowsByTable): string[] =>
  [...(stored[PRIVATE] ?? []), ...(stored[IN_KMS] ?? [])]
    .flatMap((row) => [row['key_id'], row['wrapper_key_id'], row['fingerprint'], row['kms_key_id']])
    .filter((id) => typeof id === 'string');

function findHistoryProblem({ rows, isComplete }: KeyHistory, stored: RowsByTable): string | undefined {
  if (!isComplete) return 'it has only a part of the participant’s key changes';

  const held = listHeldKeys(stored);
  const last = rows.findLast((row) => isMappingOf(row, `PAR::${getNodeId(stored)}`)) ?? {};
  const lacking = listAnnouncedKeys(decodeBytea(last, 'instance')).find((key) => !held.includes(key.fingerprint));
  return lacking && `it lacks the private key of the participant’s present key ${lacking.fingerprint}`;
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

/** Needs the node's row from `common_node_id`, which was read earlier because `pg_dump` sorts tables by name. */
const isOwnTopologyTransaction = (row: FactRow, stored: RowsByTable): boolean =>
  [NAMESPACE_DELEGATION, OWNER_TO_KEY].includes(row['transaction_type'] ?? '') &&
  row['namespace'] === stored[NODE]?.[0]?.['namespace'] &&
  row['is_proposal'] === 'f' &&
  isAccepted(row);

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
  const [open, secret] = [publicKey, privateKey].map((key) => unwrapVersionedMessage(decodeBytea(key, 'data')));
  if (open === undefined || secret === undefined) {
    return fail('its keys have a format that only newer versions of Canton know', 'Update ledgerhold.');
  }
  return wrapVersionedMessage(encodeMessage([purpose === SIGNING ? 1 : 2, encodeMessage([1, open], [2, secret])]));
}
