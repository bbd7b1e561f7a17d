import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { readOpenReplacements } from '#vault/sets/rollbacks.ts';
import { type DeployedNetwork, deployToFakeRds } from '../../support/restore/deployed-rds.ts';

/** Restores bank/1 while the signing key is missing, as in a second account. Resolves to the new instance's name. */
async function restoreUnrecorded(network: DeployedNetwork): Promise<string> {
  const { rds, folder, vault, keys, cli } = network;
  rds.addInstance('ledger', { DbiResourceId: 'db-FIRST' });
  await network.backUp('bank');
  network.shiftClock(60_000);
  await writeFile(join(folder, 'public.pem'), keys.publicKey);
  await rm(join(folder, 'signing-key.pem'));
  await cli('restore', 'plan', '--set', 'latest', '--out', 'plan.json', '--public-key', 'public.pem');
  await cli('restore', 'apply', 'plan.json', '--fenced', '--public-key', 'public.pem');
  expect(await readRestoreLog(vault, 'bank')).toEqual([]);
  network.shiftClock(60_000);
  return 'ledger-bank-1';
}

const setTag =
  (key: string, value: string) =>
  ({ rds }: DeployedNetwork, name: string): void => {
    rds.state.instances.get(name)!.shape.TagList!.find(({ Key }) => Key === `ledgerhold:${key}`)!.Value = value;
  };

test.each<[string, boolean, (network: DeployedNetwork, name: string) => unknown]>([
  ['it is from the node’s backup', true, () => {}],
  ['it is from a backup that the vault does not have', false, setTag('restored-from', '0'.repeat(64))],
  ['it has another component', false, setTag('restored-component', 'mediator')],
  ['the old one was backed up since', false, (network) => network.backUp('bank')],
])('after a restore without a record, whether the new database counts if %s: %s', async (_, counts, disturb) => {
  await using network = await deployToFakeRds(
    '  - { name: bank, protocol: canton, components: { participant: { rds: ledger } } }\n',
  );
  const name = await restoreUnrecorded(network);
  await disturb(network, name);
  await network.editConfig('rds: ledger', `rds: ${name}`);
  network.deploy();
  await network.backUp('bank');
  expect(await readOpenReplacements(network.vault, 'bank')).toHaveLength(counts ? 0 : 1);
});
