import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { stringify } from 'yaml';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { runCli } from '../../support/cli/cli.ts';
import { overrideFunction } from '../../support/override.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { recover } from '../../support/restore/recover.ts';
import { formatToyNodeCommands } from '../../support/restore/toy-node.ts';
import { SCHEMA } from '../../support/restore/toy-synchronizer.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

const DAY_MS = 86_400_000;
const SCHEDULE = { cron: '0 /10 * * * ?', max_duration: 300, retention: 172_800, prune_internally_only: false };

const PARTICIPANT = `${SCHEMA.participant}
  UPDATE lapi_parameters SET ledger_end = 20;
  CREATE TABLE starts (schedules int);
  CREATE TABLE par_pruning_schedules (cron varchar, max_duration int, retention int, prune_internally_only bool);
  INSERT INTO par_pruning_schedules VALUES ('${SCHEDULE.cron}', 300, 172800, false)`;

/** Notes whether it would prune, and gets an event that is later than every clock of these tests. */
const AT_START = `INSERT INTO starts SELECT count(*) FROM par_pruning_schedules;
  UPDATE lapi_parameters SET ledger_end = ledger_end + 10;
  UPDATE lapi_ledger_end_synchronizer_index SET record_time = (extract(epoch FROM now() + interval '9 days') * 1e6)::bigint`;

describeWithPostgres('a participant that prunes, with its Participant Query Store', () => {
  let server: ThrowawayPostgres;
  /** The run measures its time limits with the monotonic clock. */
  let skippedMs = 0;
  const readMonotonicTime = performance.now.bind(performance);
  let restoreClock: () => void;
  beforeAll(async () => {
    restoreClock = overrideFunction(performance, 'now', () => readMonotonicTime() + skippedMs);
    server = await startTestPostgres();
  });
  afterAll(async () => {
    restoreClock();
    await server.stop();
  });

  async function query(database: string, sql: string) {
    const client = await connectPostgres(server.url(database));
    try {
      return (await client.query(sql)).rows;
    } finally {
      await client.end();
    }
  }

  /** Backs the node up with the app at `offset`, and lets `days` pass. After its start, the app reads up to `readsTo`. */
  async function backUp(name: string, cwd: string, { offset = 10, readsTo = 30, days = 5 }) {
    const pqs = `${name}_pqs`;
    for (const database of [name, pqs]) await query('postgres', `CREATE DATABASE ${database}`);
    await query(name, PARTICIPANT);
    await query(pqs, `CREATE TABLE __watermark AS SELECT ${offset}::bigint AS "offset"`);

    const { start, stop } = formatToyNodeCommands(server.url(name), AT_START);
    const read = `psql -Xqc 'UPDATE __watermark SET "offset" = ${readsTo}' '${server.url(pqs)}'`;
    const node = {
      name: 'bank',
      protocol: 'canton',
      deployment: { commands: { start: `${start} && ${read}`, stop } },
      components: {
        pqs: { role: 'app', postgres: { url: { env: 'PQS' } } },
        participant: { postgres: { url: { env: 'PARTICIPANT' } } },
      },
    };
    const config = { network: 'lab', vault: { folder: 'vault' }, encryption: 'none', signing: { keyFile: 'key.pem' } };
    await writeFile(join(cwd, 'ledgerhold.yaml'), stringify({ ...config, nodes: [node] }));
    await generateSigningKeyFile(join(cwd, 'key.pem'));

    let aheadMs = 0;
    const env = { ...process.env, XDG_STATE_HOME: cwd, PQS: server.url(pqs), PARTICIPANT: server.url(name) };
    const onStderr = (text: string) => {
      if (text.includes('is still at offset')) skippedMs += 60_000;
    };
    const run = (args: string[]) => runCli(args, { cwd, env, onStderr, now: () => new Date(Date.now() + aheadMs) });
    expect(await run(['backup'])).toMatchObject({ exit: 0 });
    aheadMs = days * DAY_MS;

    return { run, restore: () => recover(run, ['--stay', '1s', '--timeout', '20s'], { 'additions-bank': () => {} }) };
  }

  test('from before the window, it starts without its schedule, which comes back when the app has caught up', async () => {
    await using folder = await createTempFolder();
    const { run, restore } = await backUp('behind', folder.path, {});
    const codes = ['PRUNING_WINDOW_PASSED', 'DUPLICATE_PAYMENTS'].map((code) => ({ code }));
    expect((await run(['restore', 'plan', '--json'])).json()).toMatchObject({ notices: codes });

    expect(await restore()).toMatchObject({ outcome: 'observed', notices: [...codes, { code: 'PRUNING_SUSPENDED' }] });
    expect(await query('behind', 'TABLE starts')).toEqual([{ schedules: 0 }]);
    expect(await query('behind', 'TABLE par_pruning_schedules')).toEqual([SCHEDULE]);
  });

  test.each([
    ['within the window', 'recent', { days: 1 }],
    ['with an app that is not behind', 'level', { offset: 20 }],
  ])('%s, it keeps its schedule', async (_, name, setup) => {
    await using folder = await createTempFolder();
    const { restore } = await backUp(name, folder.path, setup);
    expect((await restore()).notices.map(({ code }) => code)).not.toContain('PRUNING_SUSPENDED');
    expect(await query(name, 'TABLE starts')).toEqual([{ schedules: 1 }]);
  });

  test('if the app reads nothing, pruning stays suspended, and `status` warns until it reads', async () => {
    await using folder = await createTempFolder();
    const { run, restore } = await backUp('stuck', folder.path, { readsTo: 10 });

    const { outcome, notices } = await restore();
    expect(outcome).toBe('confirmed');
    expect(notices.slice(-2)).toMatchObject([{ code: 'APP_NOT_READING', offset: '10' }, { code: 'PRUNING_SUSPENDED' }]);
    expect(await query('stuck', 'TABLE par_pruning_schedules')).toEqual([]);

    expect((await run(['status', '--json'])).stdout).toContain('APP_NOT_READING');
    await query('stuck_pqs', 'UPDATE __watermark SET "offset" = 11');
    expect((await run(['status', '--json'])).stdout).not.toContain('APP_NOT_READING');
  });

  /** Leaves the node with a suspension, and with a newest backup that has no schedule. Its app reads at the next start. */
  async function leaveSuspended(name: string, cwd: string) {
    const node = await backUp(name, cwd, { readsTo: 10 });
    await node.restore();
    await query(`${name}_pqs`, 'UPDATE __watermark SET "offset" = 30');
    const config = join(cwd, 'ledgerhold.yaml');
    await writeFile(config, (await readFile(config, 'utf8')).replace(/"offset"\s+=\s+10/, '"offset" = 40'));
    expect(await node.run(['backup'])).toMatchObject({ exit: 0 });

    const isWarned = async () => (await node.run(['status', '--json'])).stdout.includes('PRUNING_SUSPENDED');
    return { ...node, isWarned };
  }

  test('`status` warns of a suspension until the next recovery has put the schedule back', async () => {
    await using folder = await createTempFolder();
    const { restore, isWarned } = await leaveSuspended('again', folder.path);
    expect(await isWarned()).toBe(true);

    await restore();
    expect(await query('again', 'TABLE par_pruning_schedules')).toEqual([SCHEDULE]);
    await query('again', 'DELETE FROM par_pruning_schedules');
    expect(await isWarned()).toBe(false);
  });

  test('a newer schedule ends the warning, and no recovery replaces it', async () => {
    await using folder = await createTempFolder();
    const { run, restore, isWarned } = await leaveSuspended('newer', folder.path);
    await query('newer', `INSERT INTO par_pruning_schedules VALUES ('${SCHEDULE.cron}', 300, 999999, false)`);
    expect(await isWarned()).toBe(false);

    await run(['backup']);
    await restore();
    expect(await query('newer', 'TABLE par_pruning_schedules')).toEqual([{ ...SCHEDULE, retention: 999_999 }]);
  });

  test('after `accept-no-pruning`, nothing warns, and no recovery puts the schedule back', async () => {
    await using folder = await createTempFolder();
    const { run, restore, isWarned } = await leaveSuspended('accepted', folder.path);
    expect((await run(['accept-no-pruning', '--json'])).json()).toMatchObject({ code: 'ACCEPTED' });
    expect(await isWarned()).toBe(false);
    expect(await run(['verify'])).toMatchObject({ exit: 0 });

    await restore();
    expect(await query('accepted', 'TABLE par_pruning_schedules')).toEqual([]);
  });
});
