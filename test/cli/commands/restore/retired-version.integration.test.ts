import { expect, test } from '@jest/globals';
import { startStack, type TestStack } from '#test/support/restore/rds-stack.ts';

const BACKUP = ['--set', '1'];

const listRequestedVersions = ({ rds }: TestStack): unknown[] =>
  rds.log
    .filter(({ action }) => action === 'RestoreDBClusterFromSnapshot')
    .map(({ params }) => params['EngineVersion']);

test('a cluster whose version is retired gets the lowest later minor version, or is refused before the stop', async () => {
  await using stack = await startStack({ isCluster: true });

  stack.rds.state.versions = ['15.1', '16.8'];
  expect(await stack.run(...BACKUP)).toMatchObject({ error: { name: 'ConditionFailed' } });
  expect(await stack.json('restore', 'run', '--abandon')).toMatchObject({
    error: { message: 'no recovery is unfinished' },
  });

  stack.rds.state.versions = ['15.1', '15.100', '15.90', '15.80-limitless', '16.8'];
  expect(JSON.stringify(await stack.json('restore', 'plan', ...BACKUP))).toContain('it gets version 15.90, because');
  expect(JSON.stringify(await stack.run(...BACKUP, '--dry-run'))).toContain('it gets version 15.90, because');
  expect(await stack.run(...BACKUP)).toMatchObject({ code: 'RECOVERED' });
  expect(listRequestedVersions(stack)).toEqual(['15.90']);
});

test('a list of versions that is denied blocks nothing', async () => {
  await using stack = await startStack({ isCluster: true });
  stack.rds.onCall(({ action }) =>
    action === 'DescribeDBEngineVersions' ? { code: 'AccessDenied', status: 403 } : undefined,
  );

  expect(JSON.stringify(await stack.run(...BACKUP, '--dry-run'))).toContain('Version: not checked');
  expect(await stack.run(...BACKUP)).toMatchObject({ code: 'RECOVERED' });
});
