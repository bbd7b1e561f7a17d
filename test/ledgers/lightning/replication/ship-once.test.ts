import { rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { shipToVault } from '#ledgers/lightning/replication/use-cases/ship.ts';
import { createTestContext } from '#test/support/context.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import { add, LogFixture } from './log/fixture.ts';
import { toyWrites } from './log/toy-writes.ts';

async function prepareShipping({ root }: LogFixture) {
  writeFileSync(join(root, 'key.pem'), generateKeys().privateKey, { mode: 0o600 });
  const { recipient } = await generateAgeIdentity();
  const request = { node: 'node', folder: '.', vault: 'vault', recipient: [recipient], every: 1, checkEvery: 24 };
  return () => shipToVault(createTestContext({ cwd: root }), { ...request, once: true });
}

test('`ship --once` takes the writes that a running replica has only just acknowledged', async () => {
  using replica = new LogFixture();
  const ship = await prepareShipping(replica);
  expect(
    await replica.with(async (log) => {
      for (const write of toyWrites(3)) await add(log, write);
      return ship();
    }),
  ).toMatchObject({ status: 'SHIPPED', version: 3 });
});

test('`ship --once` fails while a crashed replica has writes only in its journal', async () => {
  using replica = new LogFixture();
  const ship = await prepareShipping(replica);
  await replica.write(toyWrites(3));
  rmSync(join(replica.folder, 'acknowledged'));
  truncateSync(join(replica.folder, '1.log'), 0);

  await expect(ship()).rejects.toThrow('only in the journal');

  await replica.newest();
  expect(await ship()).toMatchObject({ status: 'SHIPPED', version: 3 });
});
