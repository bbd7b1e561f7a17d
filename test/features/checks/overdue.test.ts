import { rm, writeFile } from 'node:fs/promises';
import { describe, expect, test } from '@jest/globals';
import { getConfiguredSchedule } from '#config/sets/every.ts';
import { ComponentName, Instant, NetworkName, NodeName, toInstant } from '#core/names.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { noteOpenStep } from '#core/restore/open-step.ts';
import type { Reading } from '#core/sets/positions.ts';
import { toSlot } from '#core/time/schedule.ts';
import { assessNetwork } from '#features/checks/assess.ts';
import { readPageDeadlines } from '#features/checks/page-deadlines.ts';
import { pruneBackups } from '#features/prune/prune.ts';
import { serveOnce } from '#features/serve/serve.ts';
import { withHeartbeat } from '#features/serve/slots/heartbeat.ts';
import type { ServedNode } from '#features/serve/slots/node-schedule.ts';
import { openHeartbeat, tryRecordSchedules } from '#features/shared/schedules/schedules.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createLeaseHolderId } from '#local/holder.ts';
import { getProtocol } from '#protocols/registry.ts';
import { updateChainSettings } from '#vault/chain/settings.ts';
import { getRestoreKey, getScheduleKey } from '#vault/layout/layout.ts';
import { SETS } from '#vault/logs/manifest-log.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { claimSlotLease, recordRefusalAsFailedLease } from '#vault/records/leases.ts';
import { updateMaintenance } from '#vault/records/maintenance.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { createHistoryRunner } from '../../support/chain/toy-history.ts';
import { buildToyRun, createToySteps, generateKeys } from '../../support/sets/toy-sets.ts';
import { BACKED_UP_AT, CHAIN_NODE_CONFIG, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();
const atHour = (hours: number) => new Date(BACKED_UP_AT.getTime() + hours * 3_600_000);

/** Backs up the participant of `SET_NODE` as `serve` does. Times are hours after `BACKED_UP_AT`. */
async function backUp(hour: number, { eventHours = [hour], runHours = 0 } = {}) {
  const { config } = await folder.load([SET_NODE]);
  const counters = eventHours.map((each, n) => ({
    name: 'sequenced-ts',
    scope: `sync-${n}`,
    value: `${atHour(each).getTime()}000`,
    unit: 'microseconds' as const,
    source: 'toy',
  }));
  const participant: Reading = { status: 'known', role: 'participant', identity: null, counters };
  const run = buildToyRun(toSlot(atHour(hour)), {
    protocol: 'canton',
    components: [{ component: ComponentName.parse('participant'), role: 'participant' }],
    schedule: config.nodes.map((each) => getConfiguredSchedule(config, each))[0],
  });
  const fixture = { vault: folder.openVault(), keys: folder.keys, protocol: getProtocol('canton') };
  const steps = createToySteps({ ...fixture, now: () => atHour(hour + runHours) }, run, { participant });
  const { captures } = steps.ports;
  const startedAt = Instant.parse(atHour(hour).toISOString());
  steps.ports.captures = {
    ...captures,
    finish: async (...args) => ({ ...(await captures.finish(...args)), startedAt }),
  };
  await steps.claim();
  await steps.capture();
  await steps.seal();
}

async function assess(hours: number, { hasConfig = true } = {}) {
  const ctx = await folder.load([SET_NODE], { hours });
  const access = hasConfig ? ctx.access : { ...ctx.access, vault: folder.resolve('vault') };
  const { recovery, findings, needsAttention, notChecked } = await assessNetwork(
    { ...ctx, access },
    { reach: ['vault'] },
  );
  const own = findings.filter(({ id }) => ['restorable', 'schedule', 'standstill'].includes(id));
  return {
    ...recovery[0],
    needsAttention,
    notChecked: notChecked.map(({ problem }) => problem),
    findings: own,
    alarms: findings.flatMap(({ alarm }) => alarm ?? []),
  };
}

describe('an idle or stalled synchronizer', () => {
  test('a Canton network that is merely idle is not reported as stalled', async () => {
    await backUp(0, { eventHours: [-25, -45 * 24] });
    expect(await assess(1)).toMatchObject({ restorable: 'yes', lossSeconds: 3600, findings: [] });
  });

  test.each([
    [3, 'yes'],
    [45, 'no'],
  ])('a Canton node with no new events for %i days raises the data-loss (RPO) alarm', async (days, restorable) => {
    await backUp(0, { eventHours: [-days * 24] });
    const answer = await assess(0);
    expect(answer).toMatchObject({ restorable, alarms: ['RPO_EXCEEDED'] });
    expect(answer.findings).toMatchObject([
      { remedy: expect.stringMatching(/^Check that the node runs/) },
      { message: expect.stringMatching(/^toy-1\/participant stands still/) },
    ]);
  });
});

describe('overdue checks without a config', () => {
  test('without a config, a backup is judged overdue by the schedule stored with it', async () => {
    await backUp(0);
    expect(await assess(5, { hasConfig: false })).toMatchObject({ needsAttention: false, maxLossSeconds: 6 * 3600 });
    expect(await assess(20 * 24, { hasConfig: false })).toMatchObject({ alarms: ['RPO_EXCEEDED'] });
  });

  test('a node removed from the config of `serve` raises no RPO alarm', async () => {
    await backUp(0);
    await serveOnce(await folder.load([SET_NODE]));
    const chain = CHAIN_NODE_CONFIG.replace('enabled: true', 'enabled: false');
    await serveOnce(await folder.load([chain], { hours: 2 }));
    expect(await assess(48, { hasConfig: false })).toMatchObject({ needsAttention: false });
    const key = getScheduleKey('toy-1', 1);
    const record = Buffer.from((await folder.openVault().get(key)) ?? []).toString();
    await rm(folder.resolve(`vault/${key}`));
    await writeFile(folder.resolve(`vault/${key}`), record.replace('T02:', 'T01:'));
    expect(await assess(48, { hasConfig: false })).toMatchObject({ alarms: ['RPO_EXCEEDED'] });
  });

  test('after `prune` sees that a node is disabled, it gets no overdue alarm until it is backed up again', async () => {
    await backUp(0);
    await pruneBackups(await folder.load([SET_NODE.replace('every', 'enabled: false, every')]), { node: 'toy-1' });
    expect(await assess(48, { hasConfig: false })).toMatchObject({ needsAttention: false });
    await backUp(4);
    expect(await assess(48, { hasConfig: false })).toMatchObject({ alarms: ['RPO_EXCEEDED'] });
  });

  test('a chain’s backup is overdue according to the schedule recorded in the vault', async () => {
    const ctx = await folder.load([CHAIN_NODE_CONFIG], { hours: 0 });
    const vault = folder.openVault();
    const fixture = { vault, keys: folder.keys, network: ctx.config.network, now: () => BACKED_UP_AT };
    await (await createHistoryRunner(fixture, 4)).run('first');
    expect(await assess(30, { hasConfig: false })).toMatchObject({ needsAttention: false });
    await tryRecordSchedules(ctx, ['consortium'], { vault, clock: ctx.clock, warn: () => {} });
    expect(await assess(30, { hasConfig: false })).toMatchObject({ alarms: ['RPO_EXCEEDED'] });
  });
});

describe('the scheduler', () => {
  const beat = async (hour: number) =>
    openHeartbeat(await folder.load([SET_NODE])).write({
      at: atHour(hour).toISOString(),
      isService: true,
      nodes: ['toy-1'],
    });

  test('the health check reports a scheduled backup that did not start on time', async () => {
    await backUp(-4);
    await backUp(0);
    expect(await assess(1)).toMatchObject({ nextRunAt: atHour(4).toISOString(), findings: [] });
    const late = await assess(5);
    expect(late).toMatchObject({ alarms: [], findings: [{ message: expect.stringMatching(/was due 1 h ago/) }] });
    expect(late.nextRunAt).toBeUndefined();
  });

  test('without a config, the scheduler of a node with `at` is seen until it misses a run', async () => {
    await backUp(-1.5);
    await backUp(2.5);
    expect(await assess(5, { hasConfig: false })).toMatchObject({ nextRunAt: atHour(6.5).toISOString(), findings: [] });
    expect((await assess(7.5, { hasConfig: false })).nextRunAt).toBeUndefined();
  });

  test.each([
    ['one run of `serve --once`', undefined, undefined],
    ['a timer that repeats it', atHour(0.5).toISOString(), atHour(4).toISOString()],
  ])('only a recurring scheduler promises the next backup: %s', async (_, previousAt, nextRunAt) => {
    await backUp(0);
    const heartbeat = { at: atHour(1).toISOString(), isService: false, previousAt, nodes: ['toy-1'] };
    await openHeartbeat(await folder.load([SET_NODE])).write(heartbeat);

    expect((await assess(1)).nextRunAt).toBe(nextRunAt);
  });

  test.each([
    ['before it', -1, 0],
    ['after it', 0, 0.5],
  ])('one run of `serve --once` and a manual backup %s show no scheduler', async (_, first, second) => {
    await backUp(first);
    await backUp(second);
    const heartbeat = { at: atHour(1).toISOString(), isService: false, nodes: ['toy-1'] };
    await openHeartbeat(await folder.load([SET_NODE])).write(heartbeat);

    expect((await assess(1)).nextRunAt).toBeUndefined();
  });

  const served = [{ name: 'toy-1' }] as ServedNode[];
  const runService = async (hours: number, work: () => Promise<unknown> = async () => {}) =>
    withHeartbeat(await folder.load([SET_NODE], { hours }), served, true, work);
  const runOnce = async (hours: number) => serveOnce(await folder.load([SET_NODE], { hours }));
  const SILENT = { alarms: ['SCHEDULE_SILENT'] };

  test('no manual backup ends the silence of a service, also not at a due time', async () => {
    await backUp(0);
    await beat(1);
    expect(await assess(1.2)).toMatchObject({ alarms: [], schedulerSeenAt: atHour(1).toISOString() });
    expect(await assess(2)).toMatchObject(SILENT);

    for (const hour of [2.5, 4]) {
      await backUp(hour);
      const answer = await assess(hour + 0.1);
      expect([answer.alarms, answer.nextRunAt]).toEqual([['SCHEDULE_SILENT'], undefined]);
    }
  });

  test('a service on another machine ends the silence with its second run', async () => {
    await beat(1);
    await backUp(4);
    await backUp(8);

    expect(await assess(9)).toMatchObject({ alarms: [], nextRunAt: atHour(12).toISOString() });
    expect(await assess(12.1)).toMatchObject({ alarms: [] });
    expect(await assess(12.5)).toMatchObject(SILENT);
  });

  test('a clean stop shows at once, raises its alarm after 15 minutes, and ends with a restart', async () => {
    await backUp(0);
    await runService(1);

    const stopped = await assess(1);
    expect(stopped).toMatchObject({ needsAttention: false, findings: [{ problem: 'SCHEDULER_STOPPED' }] });
    expect(stopped.nextRunAt).toBeUndefined();
    expect(await assess(1.3)).toMatchObject(SILENT);

    await runService(2, async () => {
      expect(await assess(2)).toMatchObject({ findings: [], nextRunAt: atHour(4).toISOString() });
    });
  });

  (process.platform === 'linux' ? test : test.skip)('a killed service shows at once', async () => {
    await backUp(0);
    const holder = createLeaseHolderId().split('/').with(4, 'another start').join('/');
    const heartbeat = { at: atHour(1).toISOString(), holder, isService: true, nodes: ['toy-1'] };
    await openHeartbeat(await folder.load([SET_NODE])).write(heartbeat);

    expect(await assess(1)).toMatchObject({ alarms: [], findings: [{ problem: 'SCHEDULER_STOPPED' }] });
  });

  test('one `serve --once` does not end the silence of a service, but a timer does', async () => {
    await backUp(0);
    await runService(1);

    expect((await runOnce(2)).assessment.findings.filter(({ id }) => id === 'schedule')).toEqual([]);
    expect(await assess(2)).toMatchObject(SILENT);

    await runOnce(2.25);
    expect(await assess(3)).toMatchObject({ alarms: [], nextRunAt: atHour(4).toISOString() });
  });

  test('runs of `serve --once` beside a service do not hide its later stop', async () => {
    await backUp(0);
    await runService(1, async () => {
      await runOnce(1.01);
      await runOnce(1.03);
      expect(await assess(1.04)).toMatchObject({ findings: [], nextRunAt: atHour(4).toISOString() });
    });

    expect(await assess(2)).toMatchObject(SILENT);
  });

  test('no alarm says that the scheduler is down in the hours after `serve --once` has exited', async () => {
    await backUp(0);
    await serveOnce(await folder.load([SET_NODE]));
    expect(await assess(3)).toMatchObject({ alarms: [], schedulerSeenAt: atHour(1).toISOString() });
    await openHeartbeat(await folder.load([SET_NODE])).write({ at: 'soon' } as never);
    expect(await assess(3)).toMatchObject({ alarms: [], schedulerSeenAt: BACKED_UP_AT.toISOString() });
    expect((await assess(3)).notChecked).toContain('HEARTBEAT_UNREAD');
  });
});

test('a damaged newest record of a recovery is reported, because it may have paused the backups', async () => {
  await backUp(0);
  await folder.openVault().putOnce(getRestoreKey('toy-1', 1), Buffer.from('{'));

  const { findings } = await assessNetwork(await folder.load([SET_NODE]), { reach: ['vault', 'config'] });
  expect(findings).toContainEqual(expect.objectContaining({ problem: 'RECORD_DAMAGED', alarm: 'SET_DAMAGED' }));
});

test('the data-loss (RPO) alarm allows extra time if the last backup took hours to run', async () => {
  await backUp(0, { runHours: 3 });
  const { alarms, findings } = await assess(7);
  expect([alarms, findings.some(({ message }) => message.includes('would lose'))]).toEqual([[], false]);
  expect((await assess(3.5)).findings).toMatchObject([{ message: expect.stringMatching(/up to 7 h 45 min may be/) }]);
  expect(await assess(8)).toMatchObject({ alarms: ['RPO_EXCEEDED'] });
});

describe('alarms that wait', () => {
  const node = NodeName.parse('toy-1');
  const network = NetworkName.parse('toy-net');
  const toTime = (hour: number) => toInstant(atHour(hour));

  async function failRun(slotHour: number, hour: number, name = 'DatabaseUnavailable') {
    const ports = { vault: folder.openVault(), clock: { now: () => atHour(hour) }, isHolderGone: () => true };
    await recordRefusalAsFailedLease(
      ports,
      SETS,
      'test',
      { node, slot: toSlot(atHour(slotHour)) },
      { name, message: 'no' },
    );
  }

  /** The level of each alarm's finding, beside a `serve` that has run since the backup. */
  async function readLevels(hours: number, { isService = true, config = SET_NODE } = {}) {
    const ctx = await folder.load([config], { hours });
    await openHeartbeat(ctx).write({ at: toTime(hours), isService, nodes: [node] });
    const assessment = await assessNetwork(ctx, { reach: ['vault'], watchedSince: BACKED_UP_AT });
    const levels = Object.fromEntries(
      assessment.findings.flatMap(({ alarm, level }) => (alarm ? [[alarm, level]] : [])),
    );
    return { ...assessment, levels };
  }

  async function announce(from: number, until: number, { signer, publicKey } = folder.keys) {
    const vault = folder.openVault();
    const trust = await resolveTrustedKeys(vault, [publicKey]);
    const maintenance = { node, reason: 'new disks', by: 'ann', from: toTime(from), until: toTime(until) };
    await updateMaintenance({ vault, network, trust, signer, clock: { now: () => atHour(from) } }, () => [maintenance]);
  }

  test('a node that does not answer notifies after 15 minutes, and pages at the loss limit', async () => {
    await backUp(0);
    await failRun(4, 4);
    expect((await readLevels(4.2)).levels).toEqual({ RUN_FAILED: 'show' });
    expect((await readLevels(4.3)).levels).toEqual({ RUN_FAILED: 'notify' });
    await failRun(6, 6);
    expect((await readLevels(6.01)).levels).toEqual({ RUN_FAILED: 'notify', RPO_EXCEEDED: 'page' });
  });

  test('a first backup that keeps failing pages at the loss limit, however often `serve` restarts', async () => {
    await failRun(-4, -4, 'WrongPassword');
    expect((await readLevels(1)).levels).toEqual({ RUN_FAILED: 'notify' });
    expect((await readLevels(2.1)).levels).toEqual({ RUN_FAILED: 'notify', RPO_EXCEEDED: 'page' });
  });

  test('a wrong password notifies at once', async () => {
    await backUp(0);
    await failRun(4, 4, 'WrongPassword');
    expect((await readLevels(4.01)).levels).toEqual({ RUN_FAILED: 'notify' });
  });

  test('after a long shutdown the missed backup gets 15 minutes, and the loss is stated as it is', async () => {
    await backUp(0);
    await failRun(8, 9);
    expect(await readLevels(9.1)).toMatchObject({
      levels: { RUN_FAILED: 'show', RPO_EXCEEDED: 'show' },
      needsAttention: true,
      recovery: [{ lossSeconds: 9.1 * 3600 }],
    });
    expect((await readLevels(9.1, { isService: false })).levels).toMatchObject({ RPO_EXCEEDED: 'page' });
    expect((await readLevels(9.3)).levels).toMatchObject({ RPO_EXCEEDED: 'page' });
  });

  test('a database that was added to the config pages only if its backup does not come', async () => {
    await backUp(0);
    const config = SET_NODE.replace(
      'components: {',
      "components: { app: { role: app, postgres: { url: 'postgres://a@127.0.0.1:9/app' } },",
    );
    expect(await readLevels(1, { config })).toMatchObject({
      levels: { RPO_EXCEEDED: 'show' },
      recovery: [{ restorable: 'no' }],
    });
    expect((await readLevels(6.1, { config })).levels).toEqual({ RPO_EXCEEDED: 'page' });
    await failRun(1, 1);
    for (const isService of [true, false]) {
      const { levels } = await readLevels(1.3, { config, isService });
      expect(levels).toEqual({ RUN_FAILED: 'notify', RPO_EXCEEDED: 'show' });
    }
  });

  test('maintenance is shown, and holds an overdue backup back until 15 minutes after its end', async () => {
    await backUp(0);
    await announce(3, 8);
    const during = await readLevels(7, { isService: false });
    expect(during).toMatchObject({ levels: { RPO_EXCEEDED: 'show' }, maintenance: [{ node, until: toTime(8) }] });
    expect(during.findings).toContainEqual(
      expect.objectContaining({ id: 'maintenance', message: expect.stringMatching(/ann: new disks/) }),
    );
    const after = await readLevels(8.2);
    expect([after.levels, after.maintenance]).toEqual([{ RPO_EXCEEDED: 'show' }, undefined]);
    expect((await readLevels(8.3)).levels).toEqual({ RPO_EXCEEDED: 'page' });
  });

  test('the next backup is at the end of maintenance, and the alarm then waits for that backup', async () => {
    await backUp(0);
    await announce(3, 7);
    expect((await readLevels(3.5)).recovery).toMatchObject([{ nextRunAt: toTime(7) }]);
    const { findings } = await readLevels(7.1, { isService: false });
    expect(findings[0]?.waits?.for).toBe('the backup after the maintenance (new disks)');
  });

  test('renewed maintenance delays the page only until the announced time', async () => {
    await backUp(0);
    await announce(3, 27);
    await announce(26, 50);
    const ctx = await folder.load([SET_NODE], { hours: 26 });
    expect(await readPageDeadlines(ctx, [node])).toEqual([{ node, at: toTime(30) }]);
    expect((await readLevels(29.6)).levels).toEqual({ RPO_EXCEEDED: 'show' });
    expect((await readLevels(29.7)).levels).toEqual({ RPO_EXCEEDED: 'page' });
  });

  test('restarts during renewed maintenance do not delay the page for a node without a backup', async () => {
    const alarms = [];
    for (const hours of [0, 20, 40]) {
      await announce(hours, hours + 24);
      const ctx = await folder.load([SET_NODE], { hours });
      await serveOnce(ctx);
      const { findings } = await assessNetwork(ctx, { reach: ['vault'], watchedSince: atHour(hours) });
      alarms.push(findings.find(({ alarm }) => alarm === 'RPO_EXCEEDED')?.level);
    }
    expect(alarms).toEqual([undefined, 'show', 'page']);
  });

  test('a retry that is running or was interrupted does not clear the failure before it', async () => {
    await backUp(0);
    await failRun(4, 4);
    await failRun(4, 4.5, 'Interrupted');
    const ports = { vault: folder.openVault(), clock: { now: () => atHour(5) }, isHolderGone: () => true };
    await claimSlotLease(ports, SETS, 'test', { node, slot: toSlot(atHour(4)) });
    expect((await readLevels(5.1)).levels).toEqual({ RUN_FAILED: 'notify' });
  });

  test('a chain that is enabled again gets one loss limit, however often its settings change', async () => {
    const vault = folder.openVault();
    await (await createHistoryRunner({ vault, keys: folder.keys, network, now: () => BACKED_UP_AT }, 4)).run('first');
    const change = (hour: number, enabled: boolean, timesADay: 3 | 4) => {
      const ports = { vault, network, by: 'ann', clock: { now: () => atHour(hour) } };
      return updateChainSettings(ports, 'consortium', { enabled: true, timesADay: 4 }, { enabled, timesADay });
    };
    await change(1, false, 4);
    await change(100, true, 3);
    await change(108, true, 4);
    expect((await readLevels(108.5, { config: CHAIN_NODE_CONFIG })).levels).toEqual({});
    expect((await readLevels(109.5, { config: CHAIN_NODE_CONFIG })).levels).toEqual({ RPO_EXCEEDED: 'page' });
  });

  test('maintenance under an unknown key silences nothing', async () => {
    await backUp(0);
    await announce(3, 8, generateKeys());
    expect((await readLevels(7)).levels).toEqual({ RPO_EXCEEDED: 'page' });
  });

  test('a recovery that has just finished does not excuse a pause of the backups', async () => {
    await backUp(0);
    const entry = { network, node, plan: sha256(Buffer.of()), at: toTime(1), user: 'ann', by: 'ann' };
    const run = {
      turn: 1,
      holder: '',
      nodes: [node],
      startedAt: toTime(1),
      file: '',
      options: {},
      steps: [],
      notes: {},
    };
    await appendRestoreEntry(folder.openVault(), folder.keys.signer, {
      ...entry,
      act: 'run',
      run: { ...run, state: 'finished' },
    });
    await appendRestoreEntry(folder.openVault(), folder.keys.signer, { ...entry, act: 'begun' });
    expect((await readLevels(1.1)).levels).toEqual({ CHECK_FAILED: 'page' });
  });

  test('damage pages during maintenance', async () => {
    await backUp(0);
    await announce(1, 8);
    await rm(folder.resolve(`vault/sets/toy-1/runs/${toSlot(atHour(0))}/1/participant.bin`));
    expect((await readLevels(2)).levels).toEqual({ SET_DAMAGED: 'page', RPO_EXCEEDED: 'page' });
  });

  test.each([
    ['its own', 'show', () => folder.keys],
    ['an unknown', 'page', generateKeys],
  ])(
    'an open recovery under %s key has the level %s, names its step, and pages once it has stalled',
    async (_, level, getKeys) => {
      await backUp(0);
      const notes = {};
      noteOpenStep(openNotes({ notes }), { id: 'fence-toy-1', title: 'Stop toy-1' }, true);
      const entry = { network, node, plan: sha256(Buffer.of()), at: toTime(1), user: 'ann', by: 'ann' };
      const run = { turn: 1, holder: '', nodes: [node], startedAt: toTime(1), file: '', options: {}, steps: [], notes };
      const { signer } = getKeys();
      await appendRestoreEntry(folder.openVault(), signer, { ...entry, act: 'begun' });
      await appendRestoreEntry(folder.openVault(), signer, { ...entry, act: 'run', run: { ...run, state: 'stopped' } });
      expect((await readLevels(1.9)).levels).toEqual({ CHECK_FAILED: level });
      expect((await readLevels(2.1)).findings[0]).toMatchObject({
        level: 'page',
        message: expect.stringMatching(/waits at step fence-toy-1 \(Stop toy-1\)/),
        remedy: expect.stringMatching(/restore run --node toy-1 --done fence-toy-1/),
      });
    },
  );
});
