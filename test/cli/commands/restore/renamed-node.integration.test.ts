import { expect, test } from '@jest/globals';
import { startStack } from '#test/support/restore/rds-stack.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';

test('a renamed node in RDS comes back from its old backup, and is paused and backed up under its new name', async () => {
  await using stack = await startStack();
  await stack.editConfig('name: bank,', 'name: acme-bank,');
  stack.deploy();
  stack.sfn.onStart = async ({ succeed }) => {
    const sealed = await stack.backUp('acme-bank');
    succeed({ claimSlot: { outcome: 'taken', fence: 1, set: sealed.set }, sealManifest: sealed });
  };

  const recovered = await stack.run('--node', 'acme-bank', '--set', 'latest');

  expect(recovered).toMatchObject({ code: 'RECOVERED', nodes: ['acme-bank'] });
  const listActs = async (node: string) => [
    ...new Set((await readRestoreLog(stack.vault, node)).map(({ act }) => act)),
  ];
  expect(await listActs('acme-bank')).toEqual(expect.arrayContaining(['run', 'begun', 'restored', 'moved', 'ended']));
  expect(await listActs('bank')).toContain('restored');
  expect(await listActs('bank')).not.toContain('run');
  expect(await stack.backUp('acme-bank')).toMatchObject({ set: 'acme-bank/2' });
});
