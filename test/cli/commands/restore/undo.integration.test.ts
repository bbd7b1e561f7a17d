import { describe, expect, test } from '@jest/globals';
import { follow, RdsParticipant } from '#test/support/restore/disturbed-rds.ts';

const NODE = { node: 'bank' };

const countRestores = ({ stack }: RdsParticipant) => stack.listCalls('RestoreDBInstanceToPointInTime').length;

describe('a recovery in RDS with a probe', () => {
  test('a write during the restore is restored too, and the workflow undoes that network’s plan', async () => {
    await using world = await RdsParticipant.create();
    world.onStepEnd = (step) => {
      if (step !== 'compare' || countRestores(world) > 1) return;
      world.start(false);
      world.stop();
    };
    const report = await follow(world, { lost: ['bank'] });
    expect(report).toMatchObject({ status: 'RECOVERED', outcome: 'observed', unchecked: [], lost: [] });
    expect(report?.instructions.join('\n')).toMatch(
      /TRUNCATE .* not counted[^]*delete them in RDS[^]*-new-\w+ is an outdated copy/,
    );
    expect([countRestores(world), world.live]).toEqual([2, expect.arrayContaining([...world.old])]);

    const checked = await world.stack.execute({ ...NODE, undo: true });
    expect(checked).toMatchObject({ status: 'CHECKED', message: expect.stringMatching(/^Undo the recovery of bank/) });
    expect(world.live).not.toBe(world.old);
    expect(await follow(world, checked?.next ?? {})).toMatchObject({
      status: 'UNDONE',
      outcome: 'observed',
      lost: [expect.stringContaining('bank wrote to the restored databases')],
    });
    expect(world.live).toBe(world.old);
    expect(await world.stack.execute(checked?.next)).toMatchObject({ error: { name: 'RecoveryInputInvalid' } });

    const { notification } = JSON.parse(world.stack.lambda.history.at(-1) ?? '')[1];
    const { default: mail, https: chat } = JSON.parse(notification.message);
    expect(JSON.parse(chat)).toMatchObject({ version: '1.0', source: 'custom', content: { description: mail } });
  });

  test('a time before the only backup is recovered, with the comparison and a reminder of later additions', async () => {
    await using world = await RdsParticipant.create();
    Object.assign(world.stack.rds.state.instances.get('ledger') ?? {}, { madeAt: 0 });
    const at = new Date(world.stack.now().getTime() - 5_400_000).toISOString().replace(/\.\d+/, '');
    const checked = await world.stack.execute({ ...NODE, at });
    expect(checked?.summary?.join()).toContain('bank/1 is newer than this time');
    expect(checked?.steps?.join()).toMatch(/compare: .*additions-bank: /);

    expect(await follow(world, checked?.next ?? {})).toMatchObject({ status: 'RECOVERED', outcome: 'observed' });
    expect(world.stack.listCalls('RestoreDBInstanceToPointInTime')).toMatchObject([{ RestoreTime: at }]);
  });

  test('the node is not recovered while a copy of it writes to the old database', async () => {
    await using world = await RdsParticipant.create();
    const waiting = await follow(world, NODE, 'start-bank');
    world.start();
    world.hasOldWriter = true;
    const refused = await world.stack.execute(waiting?.next);
    expect(refused).toMatchObject({
      status: 'WAITING',
      instructions: expect.arrayContaining([
        expect.stringMatching(/old database of participant, ledger-old-\w+, is in use by stray/),
      ]),
    });
    world.hasOldWriter = false;
    expect(await world.stack.execute(refused?.next)).toMatchObject({ status: 'RECOVERED', outcome: 'observed' });
  });

  test('the workflow abandons a recovery, and the CLI’s undo brings the node and its backups back', async () => {
    await using world = await RdsParticipant.create();
    await follow(world, NODE, 'start-bank');
    expect(await world.stack.execute({ ...NODE, abandon: true })).toMatchObject({
      status: 'ABANDONED',
      instructions: [expect.stringContaining('paused'), expect.stringContaining('"undo":true')],
    });
    const run = (...args: string[]) => world.stack.json('restore', 'run', '--fenced', ...args);
    expect(await run('--undo', '--done', 'additions-bank')).toMatchObject({ step: { id: 'start-bank' } });
    expect(world.live).toBe(world.old);
    world.start();
    expect(await run()).toMatchObject({ code: 'UNDONE', recoveryMilliseconds: expect.any(Number) });
    expect(await world.stack.backUp('bank')).toMatchObject({ set: 'bank/3' });
  });

  test('an undo is neither offered nor begun if the old instance was deleted', async () => {
    await using world = await RdsParticipant.create();
    world.stop();
    world.stack.rds.state.instances.delete('ledger');
    world.stack.rds.addInstance('other');
    expect(await follow(world, { ...NODE, set: 'latest' }, 'start-bank')).toMatchObject({
      status: 'WAITING',
      message: expect.any(String),
    });
    expect((await world.stack.execute({ ...NODE, abandon: true }))?.instructions.join()).not.toContain('undo');
    expect(await world.stack.execute({ ...NODE, undo: true })).toMatchObject({
      status: 'FAILED',
      message: expect.stringContaining('the old ledger was deleted'),
    });
  });

  test('a saved plan for the end of the log states its loss before the stop, and in its result', async () => {
    await using world = await RdsParticipant.create();
    await world.stack.json('restore', 'plan', '--at', 'latest', '--out', 'plan.json');
    const run = (...done: string[]) =>
      world.stack.json('restore', 'run', 'plan.json', '--fenced', '--done', 'additions-bank', ...done);
    expect(await run()).toMatchObject({
      error: { name: 'ConditionFailed', message: expect.stringContaining('has commits after') },
    });
    world.stop();
    expect(await run('late-writes')).toMatchObject({ step: { id: 'start-bank' } });
    world.start();
    expect(await run()).toMatchObject({
      code: 'RECOVERED',
      lost: [expect.stringContaining('has commits after')],
      after: expect.arrayContaining([expect.stringContaining('Keep the old databases: they have commits')]),
    });
  });
});
