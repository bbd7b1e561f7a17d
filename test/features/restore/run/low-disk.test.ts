import { expect, test } from '@jest/globals';
import { WORLDS } from '#test/support/restore/recovery-kinds.ts';

// The data step checks the disk again, and takes only the run's options into account.
test('a run that continues after the stop keeps `--done room`', async () => {
  await using world = await WORLDS['dump without a deployment']();
  expect(await world.run({ done: ['room'] })).toMatchObject({ status: 'WAITING' });

  const { record } = await world.run();

  expect(record.options.accept).toEqual(['low-disk']);
});

test('a run accepts a low disk only on request', async () => {
  await using world = await WORLDS['dump without a deployment']();

  const { record } = await world.run({ done: ['stop-bank'] });

  expect(record.options.accept).toBeUndefined();
});
