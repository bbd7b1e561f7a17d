import { existsSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { createNotes } from '#core/restore/notes/notes.ts';
import { createRun } from '#features/restore/run/actions.ts';
import { SET_NODE, useStatusFolder } from '#test/support/status-folder.ts';

const folder = useStatusFolder();

test('a command that fails ends its step before the next command', async () => {
  const ctx = await folder.load([SET_NODE]);
  const actions = createRun(ctx, { timeoutSeconds: 600, reloadContext: async () => ctx }, {}, createNotes());
  const commands = [': > before', 'exit 1', ': > after'].map((run) => ({ run, why: 'a test' }));
  await expect(actions.execute(commands)).rejects.toMatchObject({ name: 'StepFailed' });
  expect(['before', 'after'].map((name) => existsSync(folder.resolve(name)))).toEqual([true, false]);
});
