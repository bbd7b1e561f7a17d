import { expect, test } from '@jest/globals';
import { createChainOpener } from '#lambdas/shared/chain-opener.ts';
import type { DeployedChain } from '#lambdas/shared/deployed-chain.ts';
import { buildChainAccess } from '#lib/chain/access.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { buildBranch } from '../../support/chain/toy-network.ts';

const { blocks } = await buildToyChain(buildBranch(3, 1));

test.each([
  { agreement: undefined, applied: 2 },
  { agreement: 'all', applied: 'all' },
  { agreement: 1, applied: 1 },
] as const)('with the agreement $agreement, a step applies $applied', async ({ agreement, applied }) => {
  await using stack = new AsyncDisposableStack();
  const start = async (name: string) => ({ name, url: stack.use(await startFakeEthereumNode({ blocks })).url });
  const chain: DeployedChain = {
    client: 'geth',
    agreement,
    confirmations: 0,
    blocksPerFile: 10,
    compression: 'none',
    monitor: await start('the monitor'),
    validators: [await start('a'), await start('b'), await start('c')],
  };

  const { environment } = buildChainAccess('consortium', chain, undefined);
  const source = await createChainOpener(environment)('consortium');

  expect(JSON.parse(environment.CHAINS)).toEqual({ consortium: chain });
  expect((await source.agree(0, 9)).rule).toBe(applied);
});
