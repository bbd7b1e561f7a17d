import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import * as rules from '#core/replication/dump-standby.ts';
import type { StandbyServer } from '../support/postgres/standby.ts';
import { createStandbySite, type StandbySite, toPlainUrl } from '../support/postgres/standby-site.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';

const BACKUPS = 40;
const LONGEST_LAG_MS = 2000;

let hasBarrier = true;
const judgeStandby: typeof rules.judgeStandby = (standby, barrier, primary) =>
  hasBarrier ? rules.judgeStandby(standby, barrier, primary) : { kind: 'ready' };
jest.unstable_mockModule('#core/replication/dump-standby.ts', () => ({ ...rules, judgeStandby }));
const { runCli } = await import('../support/cli/cli.ts');

describeWithPostgres('backups from standbys with random lag, under causal load', () => {
  const stopped = new AbortController();
  const loops: Promise<void>[] = [];
  let site: StandbySite;

  /** The app only ingests what the participant has committed. */
  async function runLedger(): Promise<void> {
    const participant = await connectPostgres(site.primary.url('participant'));
    const app = await connectPostgres(site.primary.url('app'));

    for (let offset = 2; !stopped.signal.aborted; offset += 1) {
      await participant.query('UPDATE lapi_parameters SET ledger_end = $1', [offset]);
      await app.query("UPDATE store_last_ingested_offsets SET last_ingested_offset = lpad(to_hex($1::int), 18, '0')", [
        offset,
      ]);
      await sleep(30);
    }
    await Promise.all([participant.end(), app.end()]);
  }

  /** `isDue` ends each pause, after a further random time. */
  async function lagRandomly(standby: StandbyServer, longestMs: number, isDue = 'SELECT'): Promise<void> {
    const client = await connectPostgres(standby.url('postgres'));

    while (!stopped.signal.aborted) {
      await client.query('SELECT pg_wal_replay_pause()');
      while (!stopped.signal.aborted && (await client.query(isDue)).rowCount === 0) await sleep(100);
      await sleep(Math.random() * longestMs);

      await client.query('SELECT pg_wal_replay_resume()');
      await sleep(50);
    }
    await client.end();
  }

  beforeAll(async () => {
    site = await createStandbySite({ settings: { synchronous_commit: 'off' } });
    // Replay that catches up after a pause would otherwise cancel a dump.
    const settings = { max_standby_streaming_delay: '-1' };
    const ofApp = await site.addStandby(settings);
    const ofParticipant = await site.addStandby(settings);
    await site.configure({
      app: { dumpFrom: { url: toPlainUrl(ofApp, 'app'), required: true } },
      participant: { dumpFrom: { url: toPlainUrl(ofParticipant), required: true } },
    });

    // Only a source that lags more than its reader can break the order. So that one waits for the dump, however slow it is.
    const isBeingDumped = "SELECT FROM pg_stat_activity WHERE application_name = 'ledgerhold'";
    loops.push(runLedger(), lagRandomly(ofApp, LONGEST_LAG_MS / 10));
    loops.push(lagRandomly(ofParticipant, LONGEST_LAG_MS, isBeingDumped));
  });
  afterAll(async () => {
    stopped.abort();
    await using _ = site;
    await Promise.all(loops);
  });

  /** Stops at the first backup that is not sealed, and resolves to its error. */
  async function backUpRepeatedly(): Promise<unknown> {
    for (let backup = 1; backup <= BACKUPS; backup += 1) {
      const result = (await runCli(['backup', '--slot', `${hasBarrier}-${backup}`, '--json'], site)).json();
      if (result['code'] !== 'SEALED') return result['error'];
      expect(Object.keys(await site.readFacts())).toEqual(
        expect.arrayContaining(['app.dumpedFrom', 'participant.dumpedFrom']),
      );
    }
    return undefined;
  }

  test(`all ${BACKUPS} are in order`, async () => {
    expect(await backUpRepeatedly()).toBeUndefined();

    const { exit, json } = await runCli(['verify', '--all', '--deep', '--json'], site);
    expect({ exit, ...json() }).toMatchObject({ exit: 0, status: 'proven', sets: { length: BACKUPS } });
  }, 1_800_000);

  test('without the barrier, one of them has an app that is ahead of its participant', async () => {
    hasBarrier = false;
    expect(JSON.stringify(await backUpRepeatedly())).toContain('OrderViolated');
  }, 1_800_000);
});
