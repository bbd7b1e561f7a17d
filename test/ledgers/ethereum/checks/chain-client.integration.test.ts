import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { checkChainClient } from '#ledgers/ethereum/checks/chain-client.ts';
import { listStorageHazards } from '#protocols/ethereum/restore/storage-hazards.ts';
import { EthereumNode } from '#protocols/schema/chain-node.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';

async function check(client: string, version: string, config: object) {
  await using folder = await createTempFolder();
  const binary = join(folder.path, client);
  await writeFile(binary, `#!/bin/sh\necho Version: ${version} besu/v${version}\n`, { mode: 0o755 });

  const monitor = { rpc: 'http://127.0.0.1:1' };
  const validators = [{ name: 'bank-a', ...monitor }];
  const node = EthereumNode.parse({
    name: 'chain',
    protocol: 'ethereum',
    client,
    monitor,
    validators,
    restore: { binary },
  });
  return await checkChainClient({ path: String, childEnv: {} }, node, { config }, version);
}

test.each([
  ['besu', '26.8.0', 'clique', /Besu 26.8.0, which cannot import a Clique chain/],
  ['besu', '26.2.0', 'clique', /^$/],
  ['besu', '26.8.0', 'qbft', /^$/],
  ['geth', '1.17.8', 'clique', /use geth 1.13.15/],
  ['geth', '1.13.15', 'clique', /^$/],
])('`doctor` warns of %s %s only if it cannot import %s', async (client, version, engine, expected) => {
  const warnings = (await check(client, version, { [engine]: {} })).filter(({ level }) => level !== 'ok');
  expect(warnings.map(({ text }) => text).join()).toMatch(expected);
});

test('`doctor` says what the consensus client needs, also on a chain that began with Clique', async () => {
  expect(await check('geth', '1.17.8', { clique: {}, terminalTotalDifficulty: 500 })).toContainEqual({
    level: 'ok',
    text: expect.stringMatching(/does not back up the consensus client, which a node needs under/),
    remedy: expect.stringContaining('slashing protection'),
  });
});

test.each([
  ['geth', '--config=node.toml', /--gcmode=archive.*--state.scheme.*--db.engine/],
  ['geth', '--gcmode archive', /only the last 90,000 blocks/],
  ['geth', '--gcmode=archive --history.state=0', /Stored state has only the history/],
  ['geth', '--gcmode=archive --state.scheme hash --db.engine=pebble', /^$/],
  ['geth', '--history.trienode 0', /not stored with the genesis/],
  ['geth', '--gcmode=full --state.scheme=path --db.engine=pebble', /only the last 90,000 blocks/],
  ['quorum', '--cache=64', /--gcmode=archive\. Put/],
] as const)('a user of %s with %s is told how the restored database may differ', (client, args, expected) => {
  expect(listStorageHazards(client, args.split(' ')).join()).toMatch(expected);
});
