import { expect, test } from '@jest/globals';
import { loadCantonWorld } from '#test/support/restore/canton-fakes.ts';

const World = await loadCantonWorld();
const { VolumeWorld } = await import('#test/support/restore/volume-world.ts');

const MISMATCH = { name: 'en_US.UTF-8', recorded: '2.17', actual: '2.36', refresh: undefined };
const done = ['additions-bank', 'stop-sync'];

test.each([
  ['pgBackRest', () => World.create({ isPhysical: true })],
  ['a volume', () => VolumeWorld.create()],
])('a recovery from %s starts no node on other collations until that is confirmed', async (_, createWorld) => {
  await using world = await createWorld();
  world.collations = [MISMATCH];

  expect((await world.run({ done })).pending?.step.id).toBe('collations-bank-participant');
  expect(world.acts).not.toContain('start-bank');

  expect((await world.run({ done: [...done, 'collations-bank-participant'] })).status).toBe('RECOVERED');
  expect(world.acts).toContain('start-bank');
});

test('a recovery from dumps builds its own indexes, so it compares no collations', async () => {
  await using world = await World.create();
  world.collations = [MISMATCH];

  expect((await world.run({ done })).status).toBe('RECOVERED');
});
