import { expect, test } from '@jest/globals';
import { startStack } from '#test/support/restore/rds-stack.ts';

test('a recovery ends with how far RDS has loaded the storage by then, and with how to warm the database', async () => {
  await using stack = await startStack();
  stack.rds.onCall(() => {
    for (const [id, { shape }] of stack.rds.state.instances) {
      const StorageOperationPercentProgress = id === 'ledger' ? 60 : 5;
      Object.assign(shape, { StorageOperationStatus: 'Initializing', StorageOperationPercentProgress });
    }
    return undefined;
  });

  const message = expect.stringMatching(/^The database ledger is slow until .* has done 60 %\. .*pg_prewarm/);
  expect(await stack.run('--node', 'bank')).toMatchObject({
    code: 'RECOVERED',
    after: expect.arrayContaining([message]),
    notices: expect.arrayContaining([{ code: 'STORAGE_LOADING', node: 'bank', message }]),
  });
});

test('a recovery on Aurora does not mention the loading of storage', async () => {
  await using stack = await startStack({ isCluster: true });
  const result = await stack.run('--node', 'bank');

  expect(result).toMatchObject({ code: 'RECOVERED' });
  expect(JSON.stringify(result)).not.toContain('pg_prewarm');
});
