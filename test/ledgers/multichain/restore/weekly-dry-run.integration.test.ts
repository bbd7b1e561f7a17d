import { expect, test } from '@jest/globals';
import { ctx, world } from '#test/support/multichain/multichain-lab.ts';

const { runWeeklyDryRun } = await import('#features/restore/run/weekly-dry-run.ts');

test('a running MultiChain master passes the weekly dry run', async () => {
  expect(world.isRunning).toBe(true);

  const result = await runWeeklyDryRun(ctx, { node: 'node', last: undefined, seconds: 600 });

  // The deployment's two commands are not installed.
  const notInstalled = expect.objectContaining({ check: 'deployment' });
  expect(result).toEqual({ at: expect.any(String), unchecked: [notInstalled, notInstalled] });
});
