import { expect, test } from '@jest/globals';
import type { CheckContext } from '#features/checks/check.ts';
import { checkGenesis } from '#ledgers/ethereum/checks/genesis.ts';
import { EthereumNode } from '#protocols/schema/chain-node.ts';
import { CHAIN_NODE, createHistoryFixture } from '#test/support/chain/toy-history.ts';

const monitor = { rpc: 'http://127.0.0.1:1' };
const validators = [{ name: 'bank-a', ...monitor }];
const node = EthereumNode.parse({ name: CHAIN_NODE, protocol: 'ethereum', client: 'besu', monitor, validators });

test('`doctor` asks for a genesis only if the first backup of a stack cannot bring one', async () => {
  const history = await createHistoryFixture(2);
  const check = async (stack?: string) => {
    const ctx: Partial<CheckContext> = { vault: history.vault, stack, readTrustedKeys: async () => [] };
    return checkGenesis(ctx as CheckContext, node, history.node);
  };

  expect(await check('Ledger')).toMatchObject([{ problem: 'GENESIS_NOT_STORED_YET', isSkipped: true }]);
  expect(await check()).toMatchObject([{ problem: 'GENESIS_MISSING' }]);

  await history.run('one');
  expect(await check('Ledger')).toMatchObject([{ problem: 'GENESIS_MISSING' }]);
});
