import { expect, test } from '@jest/globals';
import { describeNewAddresses } from '#protocols/multichain/new-addresses.ts';
import { makeNetwork } from '#test/fakes/multichain/network.ts';
import { startNode } from '#test/fakes/multichain/node.ts';
import { MINUTE_MS, openFakeSite } from '#test/support/checks/site.ts';
import { buildNodeConfig, createFetchPorts, startNodeWithAllKeys } from '#test/support/multichain/multichain.ts';

const network = makeNetwork(2);

test('`serve` takes one extra backup for a new MultiChain key', async () => {
  await using site = await openFakeSite();
  await using node = await startNode({ chain: network.chain, password: site.password });
  const addKey = (index: number) => {
    for (const key of network.keys.slice(index, index + 1)) node.put({ address: key.address, key, label: '' });
  };
  const countExtraBackups = async () => {
    site.shiftClock(5 * MINUTE_MS);
    const { stdout, stderr } = await site.cli('serve', '--once');
    return (stdout + stderr).match(/an extra backup is due, for 1 new address.*finished/gs)?.length ?? 0;
  };
  addKey(0);
  const auth = '{ password: { env: RPC_PASSWORD } }';
  await site.setNodes(
    `{ name: master, protocol: multichain, blockchain: ${buildNodeConfig(node.origin).blockchain}, every: 1 day, rpc: '${node.origin}', auth: ${auth}, acceptLoss: [chain] }`,
  );
  expect([await countExtraBackups(), await countExtraBackups()]).toEqual([0, 0]);

  addKey(1);

  expect([await countExtraBackups(), await countExtraBackups()]).toEqual([1, 0]);
});

test('a new key asks for no backup that would stop the node', async () => {
  await using node = await startNodeWithAllKeys(network);
  const describe = (more: object) =>
    describeNewAddresses(buildNodeConfig(node.origin, more), { facts: { 'keys.keys': '1' } }, createFetchPorts([]));

  expect(await describe({})).toBe('1 new address');
  expect(await describe({ state: { folder: '/data', stop: 'true', start: 'true' } })).toBeUndefined();
});
