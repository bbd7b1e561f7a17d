import type { NodeKeys } from '#core/rotation/node-keys.ts';
import type { FactQuery, Facts } from '#core/sets/facts.ts';
import { hasTable, requireTableRows, requireText } from '../shared/tables.ts';

const PRIVATE = 'common_crypto_private_keys';
const IN_KMS = 'common_kms_metadata_store';

/** These queries read only key ids, never key material. */
export const KEY_QUERIES: readonly FactQuery[] = [
  { table: PRIVATE, columns: ['key_id', 'wrapper_key_id'] },
  { table: IN_KMS, columns: ['fingerprint', 'kms_key_id'] },
];

/**
 * Lists the ids of a Canton node's private keys, whether stored in its database or in a KMS. Returns undefined if the
 * database is not a Canton node's. Throws `PositionUnclear`.
 */
export function readPrivateKeyIds(facts: Facts): NodeKeys | undefined {
  if (!hasTable(facts, PRIVATE)) return undefined;
  const inDatabase = requireTableRows(facts, PRIVATE);
  const inKms = hasTable(facts, IN_KMS) ? requireTableRows(facts, IN_KMS) : [];
  return {
    keys: [
      ...inDatabase.map((row) => requireText(row, PRIVATE, 'key_id')),
      ...inKms.map((row) => requireText(row, IN_KMS, 'fingerprint')),
    ],
    kmsKeys: [
      // The wrapper key is null if the private key is stored unencrypted.
      ...inDatabase.flatMap(({ wrapper_key_id: wrapper }) => wrapper ?? []),
      ...inKms.map((row) => requireText(row, IN_KMS, 'kms_key_id')),
    ],
  };
}
