import { describe, expect, test } from '@jest/globals';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import type { StepEvent } from '#features/restore/loop/loop.ts';
import { loadCantonWorld } from '#test/support/restore/canton-fakes.ts';
import type { CantonWorld } from '#test/support/restore/canton-world.ts';

const World = await loadCantonWorld();
const { listLastRuns, openJournal } = await import('#features/restore/records/journal.ts');
const { appendSignedBackupGuardEntry } = await import('#features/restore/records/entries.ts');
const { buildMovingSteps } = await import('#features/restore/steps/moving.ts');
const { toRecoveryRunJson } = await import('#features/restore/run/json.ts');
const { formatRunResult } = await import('#cli/render/restore/run.ts');
const { canton } = await import('#protocols/canton/canton.ts');

const RECOVERED = { status: 'RECOVERED' };

const after = (id: string, happen: () => unknown) => ({
  onStep: ({ type, step }: StepEvent) => type === 'ended' && step.id === id && happen(),
});

async function killAfter(world: CantonWorld, id: string): Promise<void> {
  await expect(world.run(after(id, () => Promise.reject(new Error('killed'))))).rejects.toThrow('killed');
}

describe('the conditions of a Canton recovery', () => {
  test.each(['restore-bank-2', 'compare'])('a single fork after %s starts no node', async (id) => {
    await using world = await World.create();
    await expect(world.run(after(id, () => world.takeSequencerBack()))).rejects.toMatchObject({
      name: 'RecoveryWouldFork',
    });
    expect(world.acts).toEqual(['stop-bank', 'restore']);
    expect((await listLastRuns(world.ctx))[0]?.run.steps.at(-1)?.id).toBe(id);
  });

  test('a source that can no longer be read holds the start until a person answers for it', async () => {
    await using world = await World.create();
    const { pending } = await world.run(after('compare', () => (world.sequencerAt = undefined)));
    expect(pending).toMatchObject({ state: 'unknown', step: { id: 'positions' } });
    expect(world.running).toBeUndefined();
    expect(await world.run({ done: ['positions'] })).toMatchObject(RECOVERED);
  });

  test('a continued run stops the node again, although no connection shows it', async () => {
    await using world = await World.create();
    await killAfter(world, 'stop-bank');
    await world.run();
    expect(world.acts).toEqual(['stop-bank', 'stop-bank', 'restore', 'start-bank', 'backup']);
  });

  test('a supervisor that starts the node after every stop is named, and no data is replaced', async () => {
    await using world = await World.create();
    await expect(world.run(after('stop-bank', () => world.start()))).rejects.toMatchObject({
      name: 'ConditionFailed',
      remedy: expect.stringContaining('supervisor'),
    });
    expect(world.acts).not.toContain('restore');
  });

  test('a node that dies each time while it is watched is not recovered, and not backed up', async () => {
    await using world = await World.create();
    Object.assign(world.ctx, {
      report: ({ message }: { message: string }) => message.startsWith('Watching') && world.die(),
    });
    await expect(world.run({ staySeconds: 0.01 })).rejects.toMatchObject({ name: 'ConditionFailed' });
    expect(world.acts).not.toContain('backup');
    expect(await world.isPaused()).toBe(true);
  });

  test('a node that is started again must connect again', async () => {
    await using world = await World.create();
    await killAfter(world, 'moving-bank');
    world.die();
    world.staysOffline = true;
    expect((await world.run()).pending).toMatchObject({ state: 'not-done', step: { id: 'moving-bank' } });
  });

  test('a node with another identity in the restored database is not recovered', async () => {
    await using world = await World.create();
    await expect(world.run(after('moving-bank', () => (world.database.identity = 'fresh')))).rejects.toThrow(
      'is now PAR::fresh',
    );
  });

  test('a log that has replayed a fresh identity starts no node, unless a person wants that identity', async () => {
    await using world = await World.create();
    await expect(world.run(after('restore-bank-2', () => (world.database.identity = 'fresh')))).rejects.toMatchObject({
      message: expect.stringContaining('is PAR::fresh'),
      remedy: expect.stringContaining('--at'),
    });
    expect(world.running).toBeUndefined();
    expect(await world.run({ done: ['identity-bank'] })).toMatchObject(RECOVERED);
  });

  test.each([
    ['has timed out is left to a person', 0, 'WAITING'],
    ['has failed in time is run again', 600, 'RECOVERED'],
  ])('a start command that %s', async (_, timeoutSeconds, status) => {
    await using world = await World.create();
    world.startError = new Error('no start');
    await expect(world.run({ timeoutSeconds })).rejects.toThrow('no start');
    world.startError = undefined;
    expect(await world.run()).toMatchObject({ status });
  });

  test('what a failed start command may have spawned is stopped before the next start', async () => {
    await using world = await World.create();
    world.startError = new Error('no start');
    await expect(world.run({ timeoutSeconds: 600 })).rejects.toThrow('no start');
    world.startError = undefined;
    await world.run();
    expect(world.acts.slice(2)).toEqual(['start-bank', 'stop-bank', 'start-bank', 'backup']);
  });

  test.each([false, true])(
    'a skipped start keeps the recovery open until the node is up (split: %s)',
    async (isSplit) => {
      await using world = await World.create({ isSplit });
      const skip = ['start-nodes-bank', 'catch-up-bank', 'start-bank', 'moving-bank'];
      const waiting = { status: 'WAITING', pending: { step: { id: 'up-bank' } }, record: { state: 'stopped' } };
      expect(await world.run({ skip })).toMatchObject(waiting);
      expect(await world.run({ done: ['up-bank', 'start-bank'] })).toMatchObject(waiting);
      expect(await world.isPaused()).toBe(true);
      world.doByHand('start-bank');
      expect(await world.run()).toMatchObject(RECOVERED);
      expect(world.acts).toEqual(['stop-bank', 'restore', 'backup']);
    },
  );

  test('on an idle ledger the participant restarts after the tolerance, and only then its apps start', async () => {
    await using world = await World.create({ isSplit: true });
    await world.run({ toleranceSeconds: 120 });
    world.now += 100_000;
    expect((await world.run()).pending).toMatchObject({ step: { id: 'catch-up-bank' } });
    world.now += 31_000;
    expect(await world.run()).toMatchObject(RECOVERED);
    expect(world.acts.slice(2)).toEqual(['start-nodes-bank', 'stop-bank', 'start-nodes-bank', 'start-bank', 'backup']);
  });

  test('an app that a supervisor starts during that wait is stopped until the wait is over', async () => {
    await using world = await World.create({ isSplit: true });
    const onStep = ({ type, step }: StepEvent) => {
      if (type !== 'waiting' || step.id !== 'catch-up-bank') return;
      if (world.acts.length > 3) throw new Error('killed');
      world.doByHand('start-bank');
    };
    await expect(world.run({ onStep, timeoutSeconds: 600 })).rejects.toThrow('killed');
    expect(world.listServices()).toMatchObject([{ state: 'up' }, { name: 'app', state: 'down' }]);
    world.doByHand('catch-up-bank');
    expect(await world.run()).toMatchObject(RECOVERED);
  });

  test('an app that always starts with the participant is named, and a person can give up the wait', async () => {
    await using world = await World.create({ isSplit: true });
    await expect(world.run(after('start-nodes-bank', () => world.doByHand('start-bank')))).rejects.toMatchObject({
      message: expect.stringContaining('app runs'),
      remedy: expect.stringContaining('--skip catch-up-bank'),
    });
    expect(await world.run({ skip: ['catch-up-bank'] })).toMatchObject(RECOVERED);
  });

  test('after a skipped wait for the ledger, neither the text nor the JSON says that it has moved', async () => {
    await using world = await World.create();
    world.staysOffline = true;
    const json = toRecoveryRunJson({ ...(await world.run({ skip: ['moving-bank'] })), applied: [] });
    expect(json.recoveryMilliseconds).toBeNull();
    expect(formatRunResult(json, false, createAdviceRenderer())[0]).toMatch(
      /^Restored and started bank. No new ledger activity was observed/,
    );
  });

  test('time alone does not end that wait for a participant that is not connected', async () => {
    await using world = await World.create({ isSplit: true });
    world.staysOffline = true;
    await world.run();
    world.now += 600_000;
    expect((await world.run()).pending).toMatchObject({ state: 'not-done', step: { id: 'catch-up-bank' } });
    expect(world.acts.slice(2)).toEqual(['start-nodes-bank']);
  });

  test('no unit is started beside a copy that runs elsewhere, and a person can choose that copy', async () => {
    await using world = await World.create({ isSplit: true });
    await expect(world.run(after('compare', () => world.start('old')))).rejects.toThrow('no other copy of bank');
    world.doByHand('catch-up-bank');
    expect(await world.run({ done: ['start-nodes-bank', 'start-bank'] })).toMatchObject(RECOVERED);
    expect(world.acts).toEqual(['stop-bank', 'restore', 'backup']);
  });
});

describe('the record of an open recovery', () => {
  test('neither --take-over nor `resume` takes it from a live process', async () => {
    await using world = await World.create();
    let refusals: unknown;
    const intrude = async () => {
      refusals = [
        await world.run({ takeOver: true }).catch(String),
        await Promise.resolve(world.commands.resume()).catch(String),
      ];
    };
    expect(await world.run(after('compare', intrude))).toMatchObject(RECOVERED);
    expect(refusals).toEqual([expect.stringContaining('RecoveryRunning'), expect.stringContaining('RecoveryRunning')]);
  });

  test('only --take-over takes it from a machine that cannot be seen', async () => {
    await using world = await World.create();
    await killAfter(world, 'compare');
    for (const entry of await listLastRuns(world.ctx))
      await openJournal(world.ctx, entry).save({ state: 'running', holder: 'lost/1/1/1/1/1' });
    await expect(world.run()).rejects.toMatchObject({ name: 'RecoveryRunning' });
    expect(await world.run({ takeOver: true })).toMatchObject(RECOVERED);
  });

  test('`resume` closes it, so that a second loss is restored anew', async () => {
    await using world = await World.create();
    await killAfter(world, 'start-bank');
    expect(await world.commands.resume()).toMatchObject({ abandoned: ['bank'] });
    expect(await world.isPaused()).toBe(false);
    expect(await world.run()).toMatchObject({ ...RECOVERED, applied: [{ status: 'restored' }] });
  });

  test('it pauses backups again if their pause has ended meanwhile', async () => {
    await using world = await World.create({ isByHand: true });
    const { record } = await world.run();
    for (const { node, plan } of await listLastRuns(world.ctx))
      await appendSignedBackupGuardEntry(world, { node, plan, act: 'ended' });
    await world.run({ planFile: record.file });
    expect(await world.isPaused()).toBe(true);
  });
});

describe('a dry run', () => {
  test('asks nobody, and changes neither the node nor the vault', async () => {
    await using world = await World.create();
    const before = [...world.vault.objects.keys()];
    const { status, checks } = await world.run({ dryRun: true, confirm: () => Promise.reject(new Error('asked')) });
    expect([status, checks?.[0]]).toMatchObject(['CHECKED', { id: 'verify', state: 'done' }]);
    expect([world.acts, [...world.vault.objects.keys()]]).toEqual([[], before]);
  });

  test('of an open recovery refuses what its next step would refuse', async () => {
    await using world = await World.create();
    await killAfter(world, 'compare');
    world.takeSequencerBack();
    await expect(world.run({ dryRun: true })).rejects.toMatchObject({ name: 'RecoveryWouldFork' });
  });
});

describe('the wait for a ledger whose mediator is idle', () => {
  test.each([
    ['ends when the participant has connected', ['mediator', 'participant'], true, 'done'],
    ['goes on while the participant is not connected', ['mediator', 'participant'], false, 'not-done'],
    ['asks a person if nothing else shows that the ledger moves', ['mediator'], true, 'unknown'],
  ])('%s', async (_, roles, connects, state) => {
    await using world = await World.create({ isByHand: true });
    const { notes } = (await world.run()).record;
    const prepared = {
      node: { protocol: 'canton', components: Object.fromEntries(roles.map((role) => [role, { postgres: {} }])) },
      databases: new Map(roles.map((role) => [role, { url: `postgres://canton@127.0.0.1:1/${role}` }])),
    };
    const parts = roles.map((role) => ({ component: role, role }));
    const node = { name: 'bank', protocol: canton, ledger: {}, parts, sets: [], prepared } as unknown as RecoveredNode;
    world.staysOffline = !connects;
    world.start();
    const run = {
      ctx: world.ctx,
      identity: undefined,
      notes: openNotes({ notes: { ...notes, 'position bank/mediator': '0' } }),
    };
    expect(await buildMovingSteps(node, [node])[0]?.check?.(run)).toMatchObject({ state });
  });
});
