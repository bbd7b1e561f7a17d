import { expect, test } from '@jest/globals';
import { NetworkName, NodeName, Slot, toInstant } from '#core/names.ts';
import type { Run } from '#features/restore/contracts/recovery.ts';
import { readTestedConfig } from '#features/restore/loop/stored-config.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { storeConfig } from '#vault/records/configs.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const NOW = new Date('2026-03-01T12:00:00Z');
const network = NetworkName.parse('acme');
const node = NodeName.parse('bank');
const CONFIG = `network: acme
vault: { folder: vault }
signing: { keyFile: signing-key.pem }
encryption: none
nodes:
  - name: bank
    protocol: canton
    components:
      participant: { postgres: { url: 'postgres://backup@127.0.0.1/participant' } }
`;

test.each([
  ['counts a stored config that it can read', CONFIG, 'done'],
  ['does not count one of a newer release', `${CONFIG}newKey: true\n`, 'unknown'],
])('a restore test %s', async (_, text, state) => {
  const vault = new MemoryVault();
  const { signer, publicKey } = generateKeys();
  const at = toInstant(NOW);
  await storeConfig(vault, signer, { network, nodes: [node], storedAt: at, text, omitted: [] });

  const { need } = await readTestedConfig(
    { network, node, slot: Slot.parse('first'), sealedAt: at },
    {
      vault,
      publicKeys: [publicKey],
      ledgers: LEDGERS,
      environment: {},
      clock: { now: () => NOW },
      dir: 'test',
      elapsed: () => 0,
    },
  );
  expect(await need.read({} as Run)).toMatchObject({ state });
});

test.each([
  ['warns if its stack stores no config', [], 'unknown'],
  ['fails if its stack’s config lacks the node', ['other'], 'not-done'],
])('a restore test of a day-old backup %s', async (_, storedNodes, state) => {
  const vault = new MemoryVault();
  const { signer, publicKey } = generateKeys();
  const at = toInstant(new Date(NOW.getTime() - 86_400_000));
  for (const name of storedNodes)
    await storeConfig(vault, signer, { network, nodes: [NodeName.parse(name)], storedAt: at, text: '', omitted: [] });
  const local = { config: { network, nodes: [], aws: {} } } as never;
  const machine = { ledgers: LEDGERS, environment: {}, clock: { now: () => NOW }, dir: 'test', elapsed: () => 0 };

  const { need } = await readTestedConfig(
    { network, node, slot: Slot.parse('first'), sealedAt: at },
    { ...machine, vault, publicKeys: [publicKey], local, isFresh: true },
  );
  expect(await need.read({} as Run)).toMatchObject({ state });
});
