import { writeFile } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { readSetDetails } from '#features/status/sets/details.ts';
import { SetDetailsJson, SetListJson, toSetDetailsJson, toSetListJson } from '#features/status/sets/json.ts';
import { listVaultSets } from '#features/status/sets/list.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { createTestVaultContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';
import { SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();
const withKey = (publicKey: string) =>
  createTestVaultContext({ cwd: folder.resolve() }, { vault: 'vault', publicKey: [publicKey] });

test('backups are listed without a config, and a damaged one does not hide the others', async () => {
  await folder.sealSet('one');
  await folder.sealSet('two');
  await writeFile(folder.resolve(`vault/${getManifestKey('toy-1', 2)}`), '{');
  const list = await listVaultSets(withKey(folder.keys.publicKey));
  expect(list.status).toBe('DAMAGED');
  expect(list.sets.toSorted((a, b) => a.id.localeCompare(b.id))).toMatchObject([
    { id: 'toy-1/1', state: 'kept', signature: 'good' },
    { id: 'toy-1/2', state: 'damaged' },
  ]);
  assertMatchesSchema(SetListJson, toSetListJson(list));
});

test('a backup’s details show its signature as untrusted given the wrong public key', async () => {
  await folder.sealSet('one');
  const details = await readSetDetails(await folder.load([SET_NODE]), { set: 'latest' });
  expect(details).toMatchObject({ id: 'toy-1/1', signature: undefined });
  expect([...details.receipts.keys()]).toEqual(['app', 'ledger']);
  assertMatchesSchema(SetDetailsJson, toSetDetailsJson(details));
  expect((await readSetDetails(withKey(generateKeys().publicKey), { set: 'one' })).signature).toBe('untrusted');
});
