import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from '@jest/globals';
import { startReplicaFixture } from '#test/support/multichain/multichain-replica.ts';
import {
  backUp,
  describeNeeds,
  env,
  expectSameVerdicts,
  remove,
  removeFromVault,
  stack,
  write,
} from '#test/support/restore/drill-needs.ts';

describeNeeds(() => {
  test('of a MultiChain node', async () => {
    const live = stack.use(new AsyncDisposableStack());
    const replica = live.use(await startReplicaFixture(randomBytes(10)));
    stack.defer(() => remove(replica.cwd));
    env['RPC_PASSWORD'] = replica.env['RPC_PASSWORD'];
    const node = {
      protocol: 'multichain',
      blockchain: 'chain-1',
      rpc: /rpc: (.*)/.exec(readFileSync(join(replica.cwd, 'ledgerhold.yaml'), 'utf8'))?.[1],
      auth: { password: { env: 'RPC_PASSWORD' } },
      state: { folder: replica.data, stop: replica.command('stop'), start: replica.command('start') },
    };
    await backUp(node);
    await expectSameVerdicts({
      needs: {
        keys: removeFromVault('sets/**/keys*.age'),
        'genesis in params.dat': () => {
          write(join(replica.data, 'params.dat'), 'chain-name = chain-1\n');
          return backUp(node);
        },
      },
      routes: ['task'],
      loseMachine: () => live.disposeAsync().then(() => remove(replica.data)),
      goal: 'start-node',
    });
  });
});
