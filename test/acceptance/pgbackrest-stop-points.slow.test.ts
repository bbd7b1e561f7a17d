import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { formatLsn } from '#core/restore/lsn.ts';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import { hasBackrest } from '../support/postgres/pgbackrest.ts';
import { type WrittenLog, writeLog } from '../support/postgres/turbulent-log.ts';
import {
  canPgBackRestArchive,
  FAKETIME,
  startTurbulentServer,
  type TurbulentServer,
} from '../support/postgres/turbulent-server.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { MAJORS } from '../support/postgres-versions.ts';
import {
  AT_FIRST_STOP,
  expectExactRecovery,
  expectSameCommitsAsWaldump,
  getSecondBefore,
  openTurbulentSite,
  predictState,
  type TurbulentSite,
} from '../support/restore/turbulent-site.ts';
import { createSeededRandom } from '../support/seeded-random.ts';

function suite(): void {
  let server: TurbulentServer;
  let log: WrittenLog;
  let site: TurbulentSite;

  beforeAll(async () => {
    server = await startTurbulentServer(MAJORS.findLast(canPgBackRestArchive));
    const events = [
      'crash',
      'full disk',
      'promotion',
      'prepared transaction',
      'dropped database',
      'clock step',
    ] as const;
    log = await writeLog(server, events, createSeededRandom(1));
    site = await openTurbulentSite(server);
  });
  afterAll(() => server[Symbol.asyncDispose]());

  /** `back`: so many commits before that of the dropped database. */
  function getCommit(back: number) {
    const commit = log.commits[log.commits.findIndex(({ dropsDatabase }) => dropsDatabase) - back];
    if (commit === undefined) throw new Error('the log has no such commit');
    return commit;
  }

  test('our reader finds the same commits as pg_waldump', async () => {
    expect(log.cuts).toBeGreaterThan(0);
    await expectSameCommitsAsWaldump(server, log);
  });

  test('`latest` has every commit', async () => {
    await expectExactRecovery(site, log, 'latest');
  });

  test('PostgreSQL stops at a time, and a transaction that comes back as prepared is named', async () => {
    const run = await expectExactRecovery(site, log, getSecondBefore(getCommit(3)));
    expect(run.stderr).toMatch(/has prepared transactions.*'payment' in postgres/);
  });

  test('a saved plan whose position is too early still restores its time, before a dropped database', async () => {
    const at = getSecondBefore(getCommit(0));
    await site.reset();
    await site.plan(at, ...AT_FIRST_STOP);

    const file = join(server.folder, 'plan/network.json');
    const text = await readFile(file, 'utf8');
    const planned = formatLsn(getCommit(1).lsn);
    expect(NetworkPlan.parse(JSON.parse(text)).recoveries).toMatchObject([{ recovery: { stop: { lsn: planned } } }]);
    await writeFile(file, text.replaceAll(planned, formatLsn(getCommit(8).lsn)));

    const run = await site.run(...AT_FIRST_STOP);
    expect(run.stderr).toMatch(/→ .*Compare all positions/);
    expect(run.stderr).toContain(`so it stops after the commit at ${planned} instead`);
    expect(run.stderr).toMatch(/main lacks what was committed after .* the server’s clock has stepped back/);
    expect(await site.readState()).toEqual({ ...predictState(log, at), hasSpareDatabase: true });
  });

  test('a server that has stopped too early is reported by the run and by `restore check`', async () => {
    // The server of the test before, with the history that an earlier stop leaves.
    const history = join(server.data, 'pg_wal/00000003.history');
    const early = formatLsn(getCommit(8).lsn);
    await writeFile(history, `1\t${early}\tafter LSN ${early}\n`);

    const lacks = /lacks archived commits from before/;
    const check = await site.restore('check', 'plan/network.json');
    expect(check.json()).toMatchObject({ code: 'WRONG_STOP', wrongStops: [expect.stringMatching(lacks)] });

    const run = await site.restore('run', '--fenced');
    expect(run.json()).toMatchObject({ step: { id: 'log-stop-bank-participant' } });
    expect(run.stdout).toMatch(lacks);
  });
}

const TITLE = 'a recovery from a log with a crash, a full disk, a promotion and a clock step';
if ((hasBackrest && FAKETIME !== undefined) || process.env['CI'] !== undefined) describeWithPostgres(TITLE, suite);
else describe.skip(`${TITLE} (pgbackrest or faketime is not installed)`, suite);
