import { describe, expect, test } from '@jest/globals';
import { readRecoveryOutcome } from '#core/restore/outcome.ts';
import { DatabaseUnavailable, LoginRefused } from '#io/postgres/errors.ts';
import { loadCantonWorld } from '#test/support/restore/canton-fakes.ts';
import { after } from '#test/support/restore/guards.ts';

const World = await loadCantonWorld();
const { VolumeWorld } = await import('#test/support/restore/volume-world.ts');

const LOSS = 'later changes to globex, because every database on localhost:1 goes back';
const done = ['additions-bank', 'stop-sync'];

describe.each([
  ['pgBackRest', () => World.create({ isPhysical: true })],
  ['a volume', () => VolumeWorld.create()],
])('a recovery from %s', (_, createWorld) => {
  test('changes nothing until the loss of the other databases is accepted, and remembers that', async () => {
    await using world = await createWorld();
    world.neighbors = ['globex'];
    await expect(world.run()).rejects.toThrow('also has the database globex');
    expect(world.acts).toEqual([]);

    const kill = after('stop-bank', () => Promise.reject(new Error('killed')));
    await expect(world.run({ done: [...done, 'other-databases'], ...kill })).rejects.toThrow('killed');
    world.reboot();
    const { status, record } = await world.run({ done });
    expect([status, readRecoveryOutcome(record)]).toMatchObject([
      'RECOVERED',
      { unchecked: [{ id: 'stop-sync' }], lost: [LOSS] },
    ]);
  });

  test('asks about another node of the config only in the step that stops it', async () => {
    await using world = await createWorld();
    world.neighbors = ['sequencer'];
    expect((await world.run()).pending?.step.id).toBe('stop-sync');
  });

  test.each([
    ['is full', new DatabaseUnavailable('sorry, too many clients already', 'Wait.')],
    ['refuses the login', new LoginRefused('no pg_hba.conf entry for this host', 'Allow it.')],
  ])('changes nothing while the server %s, until a person answers for it', async (_, failure) => {
    await using world = await createWorld();
    world.listServerDatabases = () => {
      throw failure;
    };

    const { pending } = await world.run({ done });
    expect([pending?.step.id, world.acts]).toEqual(['other-databases', []]);
    expect(pending?.detail).toContain(failure.message);
    expect((await world.run({ done: [...done, 'other-databases'] })).status).toBe('RECOVERED');
  });

  test('says beforehand that a lost server was not checked, and names its databases afterwards', async () => {
    await using world = await createWorld();
    world.neighbors = ['globex'];
    world.reboot();

    const { recovery, record } = await world.run({ done });
    expect(recovery.summary.join()).toContain('every database on the server goes back');
    expect(readRecoveryOutcome(record)).toMatchObject({
      unchecked: [{ id: 'stop-sync' }, { id: 'other-databases-localhost:1' }],
      lost: [LOSS],
    });
  });
});

test('a recovery from dumps does not ask about other databases', async () => {
  await using world = await World.create();
  world.neighbors = ['globex'];
  const { status, record } = await world.run({ done });
  expect([status, readRecoveryOutcome(record).lost]).toEqual(['RECOVERED', []]);
});
