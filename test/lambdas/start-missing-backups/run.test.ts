import { expect, test } from '@jest/globals';
import { ProbeUnavailable } from '#core/aws/probe.ts';
import { NetworkName, NodeName, toInstant } from '#core/names.ts';
import { buildInventoryNotes, type CantonInventory } from '#core/rotation/inventory.ts';
import type { Reading } from '#core/sets/positions.ts';
import { Run } from '#core/sets/run.ts';
import { SourceUnusable } from '#core/snapshots/rds.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { toCron } from '#core/time/cron.ts';
import { toRecordedSchedule } from '#core/time/recorded-schedule.ts';
import { createSchedule, toSlot } from '#core/time/schedule.ts';
import { run as claimSlot } from '#lambdas/claim-slot/run.ts';
import { ScheduledChain, ScheduledNode } from '#lambdas/start-missing-backups/contract.ts';
import { run, type StartMissingBackupsPorts } from '#lambdas/start-missing-backups/run.ts';
import { HISTORY } from '#vault/logs/manifest-log.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { endLeaseIfHeld, recordRefusalAsFailedLease } from '#vault/records/leases.ts';
import { updateMaintenance } from '#vault/records/maintenance.ts';
import { addAdoptionMark } from '#vault/sets/adoptions.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { readOpenRollbacks } from '#vault/sets/rollbacks.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createHistoryRunner } from '../../support/chain/toy-history.ts';
import { buildReading, buildToyRun, createToySteps, generateKeys, healthy } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const node = NodeName.parse('toy-1');
const schedule = toRecordedSchedule({ enabled: true, everySeconds: 4 * 3600, timeZone: 'UTC' });
const at = (time: string) => new Date(`2026-11-02T${time}:00Z`);
const captures = { ledger: { rds: { instance: 'ledger' } } };
const behind = { app: buildReading('app', 'seen', 1), ledger: buildReading('ledger', 'end', 2) };

/** A stack whose state machine runs the real steps over toy captures. */
function deploy(start: string) {
  const world = {
    now: at(start),
    request: buildToyRun('2026-11-02T00:00:00Z', { schedule }),
    readings: healthy as Record<string, Reading>,
    error: undefined as string | undefined,
    isStopped: false,
    isRetained: false,
    deployedAt: at(start),
    resourceId: 'db-1',
    quotaPercent: 0,
    isProbed: false,
    /** Undefined while the probe fails. */
    inventory: {} as CantonInventory | undefined,
    /** The calls to the probe and the starts of backups, in their order. */
    calls: [] as string[],
  };
  const vault = new MemoryVault();
  const clock = { now: () => world.now };
  const started: string[] = [];
  const execute = async (input: Run) => {
    const steps = createToySteps({ vault, keys, now: clock.now }, input, world.readings);
    const { finish } = steps.ports.captures;
    const { keys: own, ...rest } = world.inventory ?? {};
    const notes = { resourceId: world.resourceId, ...buildInventoryNotes(rest), ...(own && { keyIds: own.join(' ') }) };
    Object.assign(steps.ports.captures, { finish: async (handle: string) => ({ ...(await finish(handle)), notes }) });
    const { outcome, fence } = await claimSlot({ run: input, holder: toInstant(world.now) }, ports);
    if (outcome !== 'taken') return outcome;
    const fail = ({ name }: { name: string }) =>
      endLeaseIfHeld(ports, { node, slot: input.slot, fence }, 'failed', { name, message: '' }).then(() => name);
    if (world.error !== undefined) return fail({ name: world.error });
    await steps.capture(fence);
    return steps.seal(fence).then(({ set }) => set, fail);
  };
  const ports: StartMissingBackupsPorts = {
    vault,
    clock,
    isHolderGone: () => false,
    journal: { note: () => {}, failure: () => {} },
    readKeys: async () => [keys.publicKey],
    fetchDeployedAt: async () => world.deployedAt,
    fetchQuotaPercent: async () => world.quotaPercent,
    answers: async () => true,
    queryInventory: async (_run, component, identifier) => {
      world.calls.push(`probe ${component} ${identifier}`);
      return world.inventory ?? Promise.reject(new ProbeUnavailable('no answer', ''));
    },
    inspectSource: async () => (world.isStopped ? Promise.reject(new SourceUnusable('stopped', '')) : world),
    machine: {
      start: async (name, input) => {
        const request = Run.parse((input as { run: unknown }).run);
        started.push(`${toInstant(world.now).slice(11, 16)} ${request.extra ?? 'due'} ${await execute(request)}`);
        return name;
      },
    },
  };
  return {
    world,
    vault,
    ports,
    fireSchedule: () => execute({ ...world.request, slot: buildToyRun(toInstant(world.now)).slot }),
    addDatabase: () => {
      const components = [...world.request.components, { component: 'gateway', role: 'app' }];
      world.request = Run.parse({ ...world.request, components });
      world.readings = { ...world.readings, gateway: buildReading('app', 'seen', 1) };
    },
    announce: async (until: string, { signer, publicKey } = keys) => {
      const trust = await resolveTrustedKeys(vault, [publicKey]);
      const entry = { node, reason: 'upgrade', by: 'me', from: toInstant(world.now), until: toInstant(at(until)) };
      await updateMaintenance({ vault, network: NetworkName.parse('toy-net'), trust, signer, clock }, () => [entry]);
    },
    /** Calls the step at round times, a little less often than the stack does, and resolves to the runs that it has started. */
    passUntil: async (time: string) => {
      for (; world.now < at(time); world.now = new Date(world.now.getTime() + 300_000)) {
        const { slot: _, reason: __, ...request } = world.request;
        const nodes = [ScheduledNode.parse({ run: request, captures, isProbed: world.isProbed })];
        await run({ nodes, isRetained: world.isRetained }, ports);
      }
      return started.splice(0);
    },
  };
}

async function deployWithBackup() {
  const stack = deploy('04:00');
  await stack.fireSchedule();
  expect(await stack.passUntil('05:00')).toEqual([]);
  return stack;
}

test('a new stack takes its first backup at once, and then leaves the node to its schedule', async () => {
  const { passUntil, vault } = deploy('08:10');
  expect(await passUntil('12:05')).toEqual(['08:10 due toy-1/1']);
  expect(await findNewestManifest(vault, node)).toMatchObject({ reason: 'schedule', schedule });
});

test('a node that is added beside a retained vault gets its first attempt at once, even if it is stopped', async () => {
  const { world, passUntil } = deploy('08:10');
  Object.assign(world, { isRetained: true, isStopped: true, error: 'SourceUnusable' });
  expect(await passUntil('09:00')).toEqual(['08:10 due SourceUnusable']);
  Object.assign(world, { isStopped: false, error: undefined });
  expect(await passUntil('10:00')).toEqual(['09:00 due toy-1/1']);
});

test.each([
  [true, ['08:10 06:00', '08:20 06:00', '08:30 06:00']],
  [false, []],
])('a new chain is tried at once, and again until it has its backup (enabled: %s)', async (enabled, expected) => {
  const { world, vault, ports } = deploy('08:10');
  const chain = ScheduledChain.parse({
    run: { network: 'toy-net', node: 'consortium', protocol: 'ethereum' },
    tick: { enabled, timesADay: 4, timeZone: 'UTC' },
  });
  const history = await createHistoryRunner({ vault, keys, network: chain.run.network, now: ports.clock.now }, 4);
  const started: string[] = [];
  const start = async (name: string, input: unknown) => {
    const { run: request } = input as { run: Run };
    started.push(`${toInstant(world.now).slice(11, 16)} ${request.slot.slice(11, 16)}`);
    if (started.length === 3) await history.run(request.slot);
    else
      await recordRefusalAsFailedLease(ports, HISTORY, name, request, {
        name: started.length === 1 ? 'NodeUnavailable' : 'ValidatorsUnreachable',
        message: '',
      });
    return name;
  };
  for (; world.now < at('12:00'); world.now = new Date(world.now.getTime() + 300_000))
    await run({ nodes: [chain], isRetained: false }, { ...ports, machine: { start } });
  expect(started).toEqual(expected);
});

test('nothing starts while a database in RDS is stopped, and the missed backup starts when it is back', async () => {
  const { world, passUntil, fireSchedule } = await deployWithBackup();
  await passUntil('08:00');
  Object.assign(world, { isStopped: true, error: 'SourceUnusable' });
  await fireSchedule();
  expect(await passUntil('10:30')).toEqual([]);
  Object.assign(world, { isStopped: false, error: undefined });
  expect(await passUntil('12:00')).toEqual(['10:30 due toy-1/2']);
});

test('a node that does not answer is tried every 10 minutes until it does', async () => {
  const { world, passUntil } = deploy('08:10');
  world.error = 'DatabaseUnavailable';
  expect(await passUntil('10:15')).toHaveLength(13);
  world.error = undefined;
  expect(await passUntil('12:00')).toEqual(['10:20 due toy-1/1']);
});

test.each([
  ['DumpGaveWay', 0, ['08:10', '08:20', '08:40', '09:20', '10:20', '11:20']],
  ['DumpGaveWay', 70, ['08:10', '08:20']],
  ['IdentityChanged', 0, ['08:10']],
])('after %s, with %i percent of the snapshot quota used, runs start at %j', async (error, quotaPercent, times) => {
  const { world, passUntil } = deploy('08:10');
  Object.assign(world, { error, quotaPercent });
  expect((await passUntil('12:00')).map((line) => line.slice(0, 5))).toEqual(times);
});

test('under a tight quota, a failed run is repeated only after retention has removed its snapshots', async () => {
  const { world, vault, passUntil } = deploy('08:10');
  Object.assign(world, { error: 'SnapshotFailed', quotaPercent: 60 });
  await passUntil('08:15');
  const reference = `sets/${node}/runs/2026-11-02T08:00:00Z/1/app.snapshot.json`;
  await vault.putOnce(reference, Buffer.from('{}'));
  world.error = undefined;

  expect(await passUntil('09:00')).not.toContainEqual(expect.stringContaining('toy-1/1'));
  await vault.remove(reference);
  expect(await passUntil('09:10')).toContainEqual(expect.stringContaining('toy-1/1'));
});

test('a deployment that adds a database is followed by one extra backup', async () => {
  const { addDatabase, passUntil, vault } = await deployWithBackup();
  addDatabase();
  expect(await passUntil('08:00')).toEqual(['05:00 sources toy-1/2']);
  expect(await findNewestManifest(vault, node)).toMatchObject({ reason: 'schedule', facts: { extra: 'sources' } });
});

type Stack = ReturnType<typeof deploy>;

test.each<[string, (stack: Stack) => unknown]>([
  ['RDS has another database under the same name', ({ world }) => Object.assign(world, { resourceId: 'db-2' })],
  ['the snapshot quota is nearly used up', ({ world }) => Object.assign(world, { quotaPercent: 70 })],
  [
    'the vault is retained and has no backup of this stack',
    ({ world }) => Object.assign(world, { isRetained: true, deployedAt: world.now }),
  ],
  [
    'the vault was adopted and the node is not restored',
    ({ vault }) => addAdoptionMark(vault, node, { part: 'ledger', state: 'lost', asOf: 1 }, 'me'),
  ],
  ['the node has gone back', ({ world, fireSchedule }) => Object.assign(world, { readings: behind }) && fireSchedule()],
])('no extra backup starts if %s', async (_, arrange) => {
  const stack = await deployWithBackup();
  await arrange(stack);
  stack.addDatabase();
  expect(await stack.passUntil('08:00')).toEqual([]);
});

test('beside a retained vault, extra backups start again once the stack has made a backup', async () => {
  const { world, addDatabase, passUntil } = await deployWithBackup();
  world.isRetained = true;
  addDatabase();
  expect(await passUntil('08:00')).toEqual(['05:00 sources toy-1/2']);
});

test('an extra backup that finds the node behind its newest backup stores nothing, and is not repeated', async () => {
  const { world, addDatabase, passUntil, vault } = await deployWithBackup();
  world.readings = behind;
  addDatabase();
  expect(await passUntil('08:00')).toEqual(['05:00 sources NodeNotContinued']);
  expect([(await findNewestManifest(vault, node))?.seq, await readOpenRollbacks(vault, node)]).toEqual([1, []]);
});

test('an extra backup of a database whose identity can no longer be read stores nothing', async () => {
  const { world, addDatabase, passUntil, fireSchedule } = deploy('04:00');
  world.readings = { ...healthy, ledger: { ...healthy.ledger, identity: 'ledger' } as Reading };
  await fireSchedule();
  await passUntil('05:00');
  world.readings = { ...healthy, ledger: { status: 'unknown', reason: 'it has no tables' } };
  addDatabase();
  expect(await passUntil('08:00')).toEqual(['05:00 sources IdentityUnread']);
});

test('during maintenance the schedule takes no backup, and its end takes one', async () => {
  const { announce, passUntil, fireSchedule } = await deployWithBackup();
  await announce('06:00');
  expect(await passUntil('07:00')).toEqual(['06:00 maintenance toy-1/2']);
  await announce('09:00');
  await passUntil('08:00');
  expect(await fireSchedule()).toBe('postponed');
  expect(await passUntil('12:00')).toEqual(['09:00 due toy-1/3']);
});

test('maintenance that another key has signed postpones nothing', async () => {
  const { announce, fireSchedule } = await deployWithBackup();
  await announce('09:00', generateKeys());
  expect(await fireSchedule()).toBe('toy-1/2');
});

test.each([
  ['Europe/Zurich', '02:30', '2027-03-26', 24],
  ['Europe/Zurich', '02:30', '2027-10-29', 24],
  ['America/Santiago', '00:30', '2027-09-03', 24],
  ['America/Santiago', '23:30', '2027-04-02', 24],
  ['Europe/Zurich', '01:30', '2027-03-26', 8],
  ['Europe/Zurich', '02:30', '2027-03-26', 72],
])('in %s at %s, the days after %s have exactly the backups of `serve`', async (timeZone, time, day, hours) => {
  const everySeconds = hours * 3600;
  const { world, vault, ports, fireSchedule } = deploy('00:00');
  const times = createSchedule(everySeconds, timeZone, time);
  const recorded = toRecordedSchedule({ enabled: true, everySeconds, timeZone });
  world.request = { ...world.request, schedule: recorded, at: time };
  const { slot: _, reason: __, ...request } = world.request;
  const nodes = [ScheduledNode.parse({ run: request, captures: { ledger: { rds: { instance: 'ledger' } } } })];
  const calendar = createCalendar(timeZone);
  const cron = toCron(everySeconds, time);
  // EventBridge leaves out a time that the clocks skip, and takes the first of a repeated one.
  const isCronStart = (now: Date) =>
    cron.hour.split(',').some((hour) => {
      const second = Number(hour) * 3600 + Number(cron.minute) * 60;
      return calendar.findInstant(calendar.getDayNumber(now), second)?.getTime() === now.getTime();
    });
  const expected: string[] = [];
  const sealed = new Set<string | undefined>();
  const start = times.last(new Date(day)).getTime();
  for (let ms = start; ms < start + 4 * 86_400_000; ms += 1_800_000) {
    world.now = new Date(ms);
    if (times.last(world.now).getTime() === ms) expected.push(toSlot(world.now));
    if (isCronStart(world.now)) await fireSchedule();
    world.now = new Date(ms + 240_000);
    await run({ nodes, isRetained: false }, ports);
    sealed.add((await findNewestManifest(vault, node))?.slot);
  }
  expect([...sealed]).toEqual(expected);
  expect((await findNewestManifest(vault, node))?.schedule).toEqual(recorded);
});

const INVENTORY: CantonInventory = { keys: ['1220aa'], packages: ['0a0a0a0a0a0a'], keySerial: 1 };

async function deployWithProbe() {
  const stack = deploy('04:00');
  Object.assign(stack.world, { isProbed: true, inventory: INVENTORY });
  await stack.fireSchedule();
  expect(await stack.passUntil('05:00')).toEqual([]);
  expect(new Set(stack.world.calls.splice(0))).toEqual(new Set(['probe ledger ledger']));
  return stack;
}

test.each([
  ['key', { keys: ['1220aa', '1220bb'] }],
  ['DAR', { packages: ['0a0a0a0a0a0a', '0b0b0b0b0b0b=loans-1.0.0'] }],
  ['key change', { keySerial: 2 }],
])('a new %s that the probe sees starts one extra backup', async (_, added) => {
  const { world, passUntil } = await deployWithProbe();
  world.inventory = { ...INVENTORY, ...added };
  expect(await passUntil('07:00')).toEqual(['05:00 changes toy-1/2']);
});

test('the probe is not asked during maintenance, after a rollback, or if the node has none', async () => {
  const maintained = await deployWithProbe();
  await maintained.announce('06:00');
  await maintained.passUntil('06:00');

  const rolledBack = await deployWithProbe();
  rolledBack.world.resourceId = 'db-2';
  await rolledBack.fireSchedule();
  await rolledBack.passUntil('06:00');

  const unprobed = await deployWithProbe();
  unprobed.world.isProbed = false;
  await unprobed.passUntil('06:00');

  expect([maintained, rolledBack, unprobed].flatMap(({ world }) => world.calls)).toEqual([]);
});

test('a probe that fails is logged, and is asked only after the missed backups of all nodes have started', async () => {
  const { world, ports } = await deployWithProbe();
  world.inventory = undefined;
  const { slot: _, reason: __, ...request } = world.request;
  const names = ['toy-1', 'toy-2'];
  const nodes = names.map((name) => ScheduledNode.parse({ run: { ...request, node: name }, captures, isProbed: true }));
  const machine = { start: async (name: string) => String(world.calls.push(`start ${name.slice(0, 5)}`)) };
  const journal = { note: () => {}, failure: (what: string) => void world.calls.push(what) };

  expect(await run({ nodes, isRetained: false }, { ...ports, machine, journal })).toEqual({ started: ['toy-2'] });
  expect(world.calls).toEqual(['start toy-2', 'probe ledger ledger', 'keys and packages not compared']);
});

test.each([
  [0, []],
  [0.5, ['probe ledger ledger']],
])('an Aurora cluster with a minimum capacity of %d gets the logins %j between backups', async (min, logins) => {
  const { world, ports } = await deployWithProbe();
  const { slot: _, reason: __, ...request } = world.request;
  const ofCluster = { ledger: { rds: { cluster: 'ledger' } } };
  const nodes = [ScheduledNode.parse({ run: request, captures: ofCluster, isProbed: true })];
  const inspectSource = async () => ({ resourceId: world.resourceId, settings: { serverless: { min, max: 4 } } });

  await run({ nodes, isRetained: false }, { ...ports, inspectSource });
  expect(world.calls).toEqual(logins);
});

test('a key that no backup records starts nine backups in an interval, and none while the quota is tight', async () => {
  const listStarted = async (quotaPercent: number) => {
    const { world, ports, passUntil } = await deployWithProbe();
    world.quotaPercent = quotaPercent;
    Object.assign(ports, { queryInventory: async () => ({ ...INVENTORY, keys: ['1220aa', '1220bb'] }) });
    return passUntil('08:00');
  };

  expect(await listStarted(69)).toHaveLength(9);
  expect(await listStarted(70)).toEqual([]);
});
