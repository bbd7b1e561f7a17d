import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { hasBackrest } from '../support/postgres/pgbackrest.ts';
import {
  canPgBackRestArchive,
  FAKETIME,
  startTurbulentServer,
  type TurbulentServer,
} from '../support/postgres/turbulent-server.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { MAJORS } from '../support/postgres-versions.ts';
import { AT_FIRST_STOP, openTurbulentSite, type TurbulentSite } from '../support/restore/turbulent-site.ts';

const LOSS = /main lacks what was committed after .* the server’s clock has stepped back/;

function suite(): void {
  let server: TurbulentServer;
  let site: TurbulentSite;
  let at = 0;

  const readClock = async (): Promise<number> =>
    Number(await server.sql('SELECT extract(epoch FROM clock_timestamp())'));

  /** The file gets the time of a repository whose clock is right, while that of the server is `aheadSeconds` ahead. */
  async function commitInOwnSegment(name: string, aheadSeconds = 0): Promise<void> {
    await server.sql(`INSERT INTO contracts (body) VALUES ('${name}')`);
    const segment = await server.sql('SELECT pg_walfile_name(pg_switch_wal())');
    await server.waitForArchive();

    const storedAt = Math.floor(await readClock()) - aheadSeconds;
    await server.shell(`touch -d @${storedAt} repo/archive/main/*/*/${segment}-*`);
  }

  beforeAll(async () => {
    server = await startTurbulentServer(MAJORS.findLast(canPgBackRestArchive));
    await server.sql('ALTER SYSTEM SET track_commit_timestamp = on');
    await server.shell(`pg_ctl stop -t 600 -D ${server.data}`);
    await server.start();
    await server.stepClock(900);

    // A busy server has a commit in the last second before any time.
    await commitInOwnSegment('kept', 600);
    const keptAt = await server.sql('SELECT extract(epoch FROM timestamp) FROM pg_last_committed_xact()');
    at = Math.ceil(Number(keptAt)) * 1000;
    await server.stepClock(100);
    await commitInOwnSegment('stamped later', 600);

    await server.stepClock(-600);
    for (const name of ['lost', 'lost too', 'mistake']) {
      await server.stepClock(200);
      await commitInOwnSegment(name);
    }
    await server.crash();
    site = await openTurbulentSite(server);
  });
  afterAll(() => server[Symbol.asyncDispose]());

  test('nothing changes until the operator has chosen a stop', async () => {
    await site.reset();
    await site.plan(at);

    expect((await site.run('--json')).stdout).toMatch(/ClockSteppedBack/);
    expect(await server.shell('ls disk disk/data')).not.toMatch(/before-restore|PG_VERSION/);
  });

  test('the last stop has every commit with an earlier time', async () => {
    await site.reset();
    await site.plan(at, '--accept', 'later-commits');
    const run = await site.run();

    expect(await server.sql('SELECT body FROM contracts')).toBe('kept\nstamped later\nlost\nlost too');
    expect(run.stderr).not.toMatch(LOSS);
  });

  test('the run names the lost commits, although the last restored one is just before the time', async () => {
    await site.reset();
    await site.plan(at, ...AT_FIRST_STOP);
    const run = await site.run(...AT_FIRST_STOP);

    expect(await server.sql('SELECT body FROM contracts')).toBe('kept');
    expect(run.stderr).toMatch(LOSS);
  });

  test('`restore check` names them after a restart of the server', async () => {
    await server.shell(`pg_ctl restart -t 600 -D ${server.data} -l server.log`);

    expect((await site.restore('check', 'plan/network.json')).stderr).toMatch(LOSS);
  });
}

const TITLE = 'a recovery to a time that the server’s clock has passed twice';
if ((hasBackrest && FAKETIME !== undefined) || process.env['CI'] !== undefined) describeWithPostgres(TITLE, suite);
else describe.skip(`${TITLE} (pgbackrest or faketime is not installed)`, suite);
