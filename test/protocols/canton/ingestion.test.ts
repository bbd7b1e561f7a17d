import { expect, test } from '@jest/globals';
import { queryIngestion } from '#protocols/canton/ingestion.ts';
import { queryRows } from '../../support/sets/row-facts.ts';

/** Bob was offboarded. `queryRows` compares decimals, so these offsets have no letter in hexadecimal. */
const STORES = [
  { name: 'DbValidatorStore', party: 'operator::1220', offset: 520 },
  { name: 'DbUserWalletStore', party: 'operator::1220', offset: 520 },
  { name: 'DbUserWalletStore', party: 'alice::1220', offset: 512 },
  { name: 'DbUserWalletStore', party: 'bob::1220', offset: 345 },
  { name: 'DbExternalPartyWalletStore', party: 'carol::1221', offset: 400 },
];

async function readStoreOffsets(users: readonly string[]): Promise<string[] | undefined> {
  const tables = {
    store_descriptors: STORES.map(({ name, party }, id) => ({
      id: String(id),
      descriptor: JSON.stringify({ name, party }),
    })),
    store_last_ingested_offsets: STORES.map(({ offset }, id) => ({
      store_id: String(id),
      migration_id: '0',
      last_ingested_offset: offset.toString(16).padStart(18, '0'),
    })),
    validator_acs_store: users.map((user) => ({ user_name: user, user_party: `${user}::1220` })),
  };
  return (await queryIngestion(queryRows(() => tables))).storeOffsets;
}

test('the stores of an offboarded user do not count as behind, because they never read again', async () => {
  expect(await readStoreOffsets(['operator', 'alice'])).toEqual(['520', '512', '400']);
});

test('every store counts if the app shows no wallet at all', async () => {
  expect(await readStoreOffsets([])).toEqual(['520', '512', '345', '400']);
});
