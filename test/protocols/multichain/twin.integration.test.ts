import { expect, test } from '@jest/globals';
import { findOwnAddressUsedByOtherActiveNode } from '#protocols/multichain/fence/twin.ts';
import { MultiChainNode } from '#protocols/multichain/schema.ts';
import { serve } from '#test/support/loopback.ts';
import { createFetchPorts } from '#test/support/multichain/multichain.ts';

test('a login that the node in `replaces` refuses is not blamed on the own node', async () => {
  await using old = await serve((_, response) => response.writeHead(401).end());
  const auth = { password: { env: 'PASSWORD' } };
  const own = { name: 'master', protocol: 'multichain', blockchain: 'chain-1', rpc: 'http://127.0.0.1:1', auth };
  const node = MultiChainNode.parse({ ...own, replaces: { rpc: old.origin, auth } });

  const twin = findOwnAddressUsedByOtherActiveNode(node, { identity: '', peers: [] }, new Set(), createFetchPorts([]));

  await expect(twin).rejects.toThrow(/^the node in `replaces` .* answers 401/);
});
