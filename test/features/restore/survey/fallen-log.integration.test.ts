import { rm, writeFile } from 'node:fs/promises';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { formatIsoSeconds } from '#core/names.ts';
import { RESTORED_STATE_UNREAD } from '#core/restore/notes/databases.ts';
import { createNotes } from '#core/restore/notes/notes.ts';
import { REQUESTED_CHOICE } from '#core/restore/notes/run.ts';
import type { Facts } from '#core/sets/facts.ts';
import type { KnownReading } from '#core/sets/positions.ts';
import { DatabaseUnavailable, NoSuchDatabase } from '#io/postgres/errors.ts';
import { canton } from '#protocols/canton/canton.ts';
import { type FakeArchive, formatSegmentName, writeFakeBackrest } from '#test/support/postgres/fake-backrest.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';
import { buildAppFacts, buildLedgerFacts, buildRows, formatStoreOffset } from '#test/support/sets/canton-facts.ts';

// The planner, the vault and the reader of the archive are real. A running server answers from these.
let live: Record<string, Facts | Error>;
let mark: { systemId: string; walSegment: string };

await replaceExports('io/postgres/sessions/snapshot', {
  openSnapshotWithoutNotes: async ({ database }: { database: string }) => {
    const facts = live[database];
    if (facts instanceof Error) throw facts;
    return { queryFacts: async () => facts, [Symbol.asyncDispose]: async () => {} };
  },
});
await replaceExports('io/postgres/wal/server-mark', { queryServerMark: async () => mark });
const { buildRecovery } = await import('#features/restore/plan/build-recovery.ts');
const { loadPlan } = await import('#features/restore/run/plans.ts');
const { planBestRoute } = await import('#features/restore/run/route.ts');
const { loadTestContext } = await import('#test/support/context.ts');
const { deployToFakeRds } = await import('#test/support/restore/deployed-rds.ts');
const { runTimedBackup } = await import('#test/support/sets/timed-backup.ts');
const { BACKED_UP_AT, useStatusFolder } = await import('#test/support/status-folder.ts');

const HOUR = 3_600_000;
const OTHER = `1220${'cd'.repeat(32)}`;
const NO_EVENTS = { common_static_strings: buildRows(), common_sequenced_events: buildRows() };
const WHOLE = buildLedgerFacts('5000', NO_EVENTS);
const FALLEN = buildLedgerFacts('100', NO_EVENTS);
const EMPTY = { common_node_id: [], lapi_parameters: [], store_last_ingested_offsets: [] };
const DROPPED = new NoSuchDatabase('the database does not exist', 'Restore it.');
const GONE = new DatabaseUnavailable('connect ECONNREFUSED', 'Start it.');
const LOSSES: [string, Facts | Error][] = [
  ['is behind bank/1', FALLEN],
  ['has lost them', EMPTY],
  ['was dropped', DROPPED],
  [
    'lacks the identity',
    buildLedgerFacts('5000', {
      ...NO_EVENTS,
      common_node_id: buildRows({ identifier: 'validator', namespace: OTHER }),
      lapi_parameters: buildRows({ ledger_end: '5000', participant_id: `validator::${OTHER}` }),
    }),
  ],
];

const read = (role: string, facts: Facts) => canton.positions.read(role, facts) as KnownReading;
const buildApp = (migration: string, offset: bigint) => buildAppFacts([migration, formatStoreOffset(offset)]);

describe('a run to the end of pgBackRest’s log', () => {
  const START = BACKED_UP_AT.getTime();
  const CREATED = START - 24 * HOUR;
  const COMMAND = 'Run `ledgerhold restore run --node bank --at 2026-11-01T00:00:00Z`.';
  const toSystemId = (createdAt: number) => String(BigInt(createdAt / 1000) << 32n);
  const folder = useStatusFolder();

  beforeEach(async () => {
    live = { app: buildApp('0', 50n), participant: WHOLE };
    mark = { systemId: toSystemId(CREATED), walSegment: formatSegmentName('1:3') };
    const readings = { app: read('app', buildApp('0', 50n)), participant: read('participant', WHOLE) };
    const fixture = { vault: folder.openVault(), keys: folder.keys };
    await runTimedBackup(fixture, { at: START, readings, notes: { app: mark, participant: mark } });
  });

  async function planRun(archive: Partial<FakeArchive> = {}) {
    await writeFakeBackrest(folder.resolve('bin'), {
      createdAt: CREATED,
      backups: [{ segment: '1:1', stop: START - HOUR }],
      segments: { '1:1': [], '1:2': [START + 2 * HOUR] },
      ...archive,
    });
    const toComponent = (name: string) => ({
      postgres: {
        url: `postgres://u@localhost/${name}?host=${folder.resolve()}`,
        pgbackrest: { stanza: 'main', data: '/d' },
      },
    });
    const components = { app: toComponent('app'), participant: toComponent('participant') };
    const { clock } = await folder.load([JSON.stringify({ name: 'bank', protocol: 'canton', components })], {
      hours: 3,
    });
    const env = { PATH: `${folder.resolve('bin')}:/usr/bin:/bin` };
    const ctx = await loadTestContext({ cwd: folder.resolve(), clock, env });

    const { plan, file, nodePlans } = await loadPlan(ctx, await planBestRoute(ctx, { node: 'bank', out: 'plan' }));
    const recovery = await buildRecovery({ ctx, vault: await ctx.openVault() }, plan, file, nodePlans);
    const run = { ctx, identity: undefined, notes: createNotes() };
    const inspect = async (done: string[] = []) => {
      for (const each of recovery.inspections ?? []) await each({ ...run, done });
      return 'passed';
    };
    const compare = async () => {
      await Object(recovery.steps.find(({ id }) => id === 'compare')).action(run);
      return 'passed';
    };
    return { backup: Object(plan).recoveries[0]?.recovery.backup, notes: run.notes, inspect, compare };
  }

  test.each(LOSSES)(
    'is refused before the stop if the database %s, unless a person wants that',
    async (text, facts) => {
      const { inspect } = await planRun();
      live['participant'] = facts;

      await expect(inspect()).rejects.toMatchObject({
        message: expect.stringContaining(text),
        remedy: expect.stringContaining(COMMAND),
      });
      expect(await inspect(['identity-bank'])).toBe('passed');
    },
  );

  test.each([
    ['participant', EMPTY],
    ['app', buildApp('0', 1n)],
  ])('starts no node whose %s shows its loss only after the replay', async (database, facts) => {
    const { compare } = await planRun();
    expect(await compare()).toBe('passed');

    live[database] = facts;
    await expect(compare()).rejects.toMatchObject({ remedy: expect.stringContaining(`--abandon\`. ${COMMAND}`) });
  });

  test('looks for the loss again before the start if the database has missed that one read', async () => {
    const { compare, notes } = await planRun();
    const failures = [GONE];
    const get = () => (notes.has(RESTORED_STATE_UNREAD) ? failures.pop() : undefined) ?? FALLEN;
    Object.defineProperty(live, 'participant', { get });

    await compare();
    expect([failures, notes.has(RESTORED_STATE_UNREAD)]).toEqual([[], true]);
  });

  test('keeps the other lost nodes in the command', async () => {
    const { inspect, notes } = await planRun();
    notes.set(REQUESTED_CHOICE, JSON.stringify({ lost: ['bank/app', 'sync'] }));
    live['participant'] = EMPTY;
    await expect(inspect()).rejects.toMatchObject({ remedy: expect.stringContaining('run --lost bank sync --at 2') });
  });

  test('is not refused if the database is whole, or is gone with its server', async () => {
    const { inspect } = await planRun();
    expect(await inspect()).toBe('passed');

    live = { app: GONE, participant: GONE };
    expect(await inspect()).toBe('passed');
  });

  test('is not refused after a migration, which only the app shows', async () => {
    const { inspect } = await planRun();
    live = { app: buildApp('1', 1n), participant: FALLEN };
    expect(await inspect()).toBe('passed');
  });

  test('replays the whole log of a server whose disk went back behind its archive', async () => {
    const { inspect } = await planRun();
    live['participant'] = FALLEN;
    mark.walSegment = formatSegmentName('1:1');
    expect(await inspect()).toBe('passed');
  });

  test.each([false, true])(
    'replays the earlier server’s log if an empty one has the stanza (backed up: %s)',
    async (hasBackups) => {
      const createdAt = START + 2 * HOUR;
      live = { app: DROPPED, participant: EMPTY };
      mark.systemId = toSystemId(createdAt);
      const { backup, inspect } = await planRun({ successor: { createdAt, hasBackups } });

      expect(backup).toBe('backup-1:1');
      expect(await inspect()).toBe('passed');
    },
  );

  test('is inspected without a vault that was lost', async () => {
    const { inspect } = await planRun();
    await rm(folder.resolve('vault'), { recursive: true });
    await writeFile(folder.resolve('vault'), '');
    expect(await inspect()).toBe('passed');
  });
});

describe('a run to the end of the log in RDS', () => {
  async function startNetwork() {
    const component = `{ rds: ledger, positions: { url: 'postgres://u@127.0.0.1:1/participant' } }`;
    const network = await deployToFakeRds(
      `  - { name: bank, protocol: canton, components: { participant: ${component} } }\n`,
    );
    network.shiftClock(-2 * HOUR);
    network.rds.addInstance('ledger', { DbiResourceId: 'db-FIRST', Endpoint: { Address: '127.0.0.1', Port: 1 } });

    network.shiftClock(2 * HOUR);

    const backUp = async (facts: Facts, hoursAgo: number): Promise<string> => {
      network.shiftClock(-hoursAgo * HOUR);
      const readAt = formatIsoSeconds(network.now().getTime() - 5000);
      const notes = { 'probe.readAt': readAt, 'probe.reading': JSON.stringify(read('participant', facts)) };
      await network.backUp('bank', { notes });
      network.shiftClock(hoursAgo * HOUR);
      return readAt;
    };
    const dryRun = async (...args: string[]) =>
      (await network.cli('restore', 'run', '--dry-run', '--json', ...args)).json();
    return { ...network, backUp, dryRun };
  }

  test('is refused with that time if only the restored database shows the loss', async () => {
    await using network = await startNetwork();
    const time = await network.backUp(WHOLE, 1);
    live = { participant: EMPTY };

    const later = formatIsoSeconds(network.now().getTime() - HOUR / 2);
    const confirmed = ['--fenced', '--done', 'stop-bank'];
    const { json } = await network.cli('restore', 'run', '--at', later, '--json', '--timeout', '5s', ...confirmed);

    const remedy = expect.stringContaining(`--abandon\`. Run \`ledgerhold restore run --node bank --at ${time}\``);
    expect(json()).toMatchObject({ error: { name: 'SetNotProven', remedy } });
  });

  test('is refused for each loss with the time at which the probe read the database, and that time passes', async () => {
    await using network = await startNetwork();
    const time = await network.backUp(WHOLE, 1);
    live = { participant: WHOLE };
    expect(await network.dryRun()).not.toHaveProperty('error');

    const remedy = expect.stringContaining(`\`ledgerhold restore run --node bank --at ${time}\``);
    for (const [text, facts] of LOSSES) {
      live['participant'] = facts;
      expect(await network.dryRun()).toMatchObject({ error: { message: expect.stringContaining(text), remedy } });
    }
    expect(await network.dryRun('--node', 'bank', '--at', time)).not.toHaveProperty('error');

    live['participant'] = FALLEN;
    await network.backUp(FALLEN, 0.5);
    expect(await network.dryRun()).toMatchObject({ error: { name: 'FallNotAccepted', remedy } });
    expect((await network.cli('status', '--json')).stdout).toContain(`restore run --node bank --at ${time}`);
  });
});
