import { expect, test } from '@jest/globals';
import { createWorld } from '#test/support/lightning/lightning-lab.ts';

const { runWeeklyDryRun } = await import('#features/restore/run/weekly-dry-run.ts');

test('a running Lightning node passes the weekly dry run', async () => {
  const world = createWorld();
  await world.commands.run({ timeoutSeconds: 0, staySeconds: 0 });
  expect(world.explainNotRecovered()).toBeUndefined();

  const result = await runWeeklyDryRun(world.ctx, { node: 'node', last: undefined, seconds: 600 });

  // The deployment's two commands are not installed.
  const notInstalled = expect.objectContaining({ check: 'deployment' });
  expect(result).toEqual({ at: expect.any(String), unchecked: [notInstalled, notInstalled] });
});
