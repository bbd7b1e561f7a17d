import { describe, expect, test } from '@jest/globals';
import { follow, RdsParticipant } from '#test/support/restore/disturbed-rds.ts';

const BACKUP = { node: 'bank', set: 'latest' };
const ACCEPTED = { done: ['other-databases'] };
const REFUSED = { status: 'FAILED', message: expect.stringContaining('ledger also has the database globex') };
const LOSS = 'later changes to globex, because every database on ledger goes back';
const UNCHECKED = /every database on the server goes back.* --new-names/;

describe('a recovery on a shared RDS instance', () => {
  test('keeps the new name, also if it cannot look when it plans again', async () => {
    await using world = await RdsParticipant.create();
    world.neighbors = ['globex'];
    const checked = await world.stack.execute({ node: 'bank' });
    expect(checked?.summary?.join()).toMatch(/keeps its new name, because ledger also has the database globex/);

    world.isProbeOld = true;
    const waiting = await follow(world, checked?.next ?? {}, 'retain-bank');
    expect(waiting?.message).toContain('step retain-bank');
    expect(waiting?.next?.plan).not.toBe(checked?.next?.plan);
    expect(world.live).toBe(world.old);
  });

  test('takes the name, and gives it back, only if the loss is accepted each time', async () => {
    await using world = await RdsParticipant.create();
    world.neighbors = ['globex'];
    const input = { ...BACKUP, use: ['name=old'] };
    expect(await follow(world, input)).toMatchObject(REFUSED);
    expect(await follow(world, { ...input, ...ACCEPTED })).toMatchObject({ status: 'RECOVERED', lost: [LOSS] });

    const undo = { node: 'bank', undo: true };
    expect(await follow(world, undo)).toMatchObject(REFUSED);
    expect(world.live).not.toBe(world.old);
    expect(await follow(world, { ...undo, ...ACCEPTED })).toMatchObject({
      status: 'UNDONE',
      lost: expect.arrayContaining([LOSS]),
    });
    expect(world.live).toBe(world.old);
  });

  test('asks about a database that appears during the restore, and so does `restore apply --undo`', async () => {
    await using world = await RdsParticipant.create();
    world.onStepEnd = (step) => void (step === 'compare' && world.neighbors.push('globex'));
    const refused = await follow(world, BACKUP);
    expect(refused).toMatchObject(REFUSED);
    expect(world.live).toBe(world.old);

    await follow(world, { ...refused?.next, ...ACCEPTED }, 'start-bank');
    const undo = ['restore', 'apply', String(refused?.next?.plan), '--undo', '--fenced'];
    expect(await world.stack.json(...undo)).toMatchObject({ error: { message: REFUSED.message } });
    expect(world.live).not.toBe(world.old);
    await world.stack.json(...undo, '--accept', 'other-databases');
    expect(world.live).toBe(world.old);
  });

  test('finds the databases of a deleted instance in its copy, before that takes the name', async () => {
    await using world = await RdsParticipant.create();
    world.neighbors = ['globex'];
    world.stop();
    world.stack.rds.state.instances.delete('ledger');
    world.stack.rds.addInstance('other');

    expect(await follow(world, BACKUP)).toMatchObject(REFUSED);
    expect(world.live).toBeUndefined();
  });

  test('asks before the swap if neither the instance nor its copy can be listed, and can keep the new name', async () => {
    await using world = await RdsParticipant.create();
    world.neighbors = ['globex'];
    world.isProbeOld = true;

    const waiting = await follow(world, BACKUP, 'other-databases');
    expect(waiting).toMatchObject({
      status: 'WAITING',
      instructions: expect.arrayContaining([expect.stringMatching(/--new-names/)]),
    });
    expect(world.live).toBe(world.old);

    const kept = await follow(world, { ...waiting?.next, done: [], newNames: true }, 'retain-bank');
    expect(kept?.message).toContain('step retain-bank');
    expect(world.live).toBe(world.old);
  });

  test('works with a probe that cannot list databases, and says what it has not checked', async () => {
    await using world = await RdsParticipant.create();
    world.isProbeOld = true;
    const checked = await world.stack.execute(BACKUP);
    expect(checked?.message).toMatch(UNCHECKED);
    expect(checked?.loses).toContainEqual(expect.stringMatching(UNCHECKED));

    const { runCli } = await import('#test/support/cli/cli.ts');
    const approve = ['--stack', 'Ledger', 'restore', 'approve', String(checked?.next?.plan)];
    const { stdout } = await runCli(approve, { cwd: world.stack.folder, now: world.stack.now });
    expect(stdout.replaceAll(/\s+/g, ' ')).toMatch(UNCHECKED);

    const waiting = await follow(world, checked?.next ?? {}, 'other-databases');
    expect(await follow(world, { ...waiting?.next, ...ACCEPTED })).toMatchObject({
      status: 'RECOVERED',
      outcome: 'confirmed',
      unchecked: expect.arrayContaining([expect.objectContaining({ id: 'other-databases-ledger' })]),
    });
  });
});
