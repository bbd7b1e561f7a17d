import { expect, test } from '@jest/globals';
import type { FactRow } from '#core/sets/facts.ts';
import { readPrivateKeyIds } from '#protocols/canton/keys.ts';

const rows = (...given: FactRow[]) => [{ schema: 'public', status: 'rows', rows: given } as const];

test('a Canton node’s key ids are all found, whether the keys are in its database, encrypted or in a KMS', () => {
  const facts = {
    common_crypto_private_keys: rows(
      { key_id: '1220aa', wrapper_key_id: null },
      { key_id: '1220bb', wrapper_key_id: 'wrapper' },
    ),
    common_kms_metadata_store: rows({ fingerprint: '1220cc', kms_key_id: 'in-kms' }),
  };
  expect(readPrivateKeyIds(facts)).toEqual({
    keys: ['1220aa', '1220bb', '1220cc'],
    kmsKeys: ['wrapper', 'in-kms'],
  });
});

test('listing a Canton node’s keys fails if the key table has too many rows to read', () => {
  expect(readPrivateKeyIds({ common_crypto_private_keys: [] })).toBeUndefined();
  const long = { common_crypto_private_keys: [{ schema: 'public', status: 'too-many-rows' } as const] };
  expect(() => readPrivateKeyIds(long)).toThrow('too many rows');
});
