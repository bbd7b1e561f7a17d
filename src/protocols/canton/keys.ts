import type { NodeKeys } from '../../core/rotation/node-keys.ts';
import type { FactQuery, Facts } from '../../core/sets/facts.ts';
import { hasTable, rowsOf, textIn } from '../tables.ts';

const PRIVATE = 'common_crypto_private_keys';
const IN_KMS = 'common_kms_metadata_store';

/** Asks for names of keys, never for a key. */
export const KEY_QUERIES: readonly FactQuery[] = [
  { table: PRIVATE, columns: ['key_id', 'wrapper_key_id'] },
  { table: IN_KMS, columns: ['fingerprint', 'kms_key_id'] },
];

/**
 * The private keys that a Canton node can use: in its database, or in a KMS and named in its database. Undefined if the
 * database is not that of a Canton node. Throws `PositionUnclear`.
 */
export function nodeKeys(facts: Facts): NodeKeys | undefined {
  if (!hasTable(facts, PRIVATE)) return undefined;
  const [own, inKms] = [rowsOf(facts, PRIVATE), hasTable(facts, IN_KMS) ? rowsOf(facts, IN_KMS) : []];
  return {
    keys: [
      ...own.map((row) => textIn(row, PRIVATE, 'key_id')),
      ...inKms.map((row) => textIn(row, IN_KMS, 'fingerprint')),
    ],
    kmsKeys: [
      // Null if the key is stored in clear.
      ...own.flatMap(({ wrapper_key_id: wrapper }) => wrapper ?? []),
      ...inKms.map((row) => textIn(row, IN_KMS, 'kms_key_id')),
    ],
  };
}
