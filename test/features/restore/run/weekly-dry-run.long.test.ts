import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from '@jest/globals';
import { runWeeklyDryRun } from '#features/restore/run/weekly-dry-run.ts';
import { loadTestContext } from '#test/support/context.ts';
import { describeWithPrograms } from '#test/support/deploy/describe.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { startServerSite } from '#test/support/restore/server-site.ts';

type Site = Awaited<ReturnType<typeof startServerSite>>;

const KEY = { identity: 'identity.txt' };

async function check({ stopped, server }: Site, key: { identity?: string } = {}) {
  const ctx = await loadTestContext({ cwd: dirname(stopped), env: server.env });
  return runWeeklyDryRun(ctx, { node: 'bank', last: undefined, seconds: 600, ...key });
}

function defineTests(): void {
  test('a node with encrypted dumps passes without the key', async () => {
    await using site = await startServerSite();
    await site.configure('dump');
    await site.cli('backup');

    const unchecked = [{ check: 'verify', text: expect.stringContaining('no key was given'), isLasting: true }];
    expect(await check(site)).toEqual({ at: expect.any(String), unchecked });
    expect(existsSync(site.stopped)).toBe(false);
  });

  test('a running server with pgBackRest passes, until a library that its backup loads is gone', async () => {
    await using site = await startServerSite();
    await site.configure('pgbackrest');
    await site.cli('backup');
    site.server.sql('SELECT pg_sleep(1.1); UPDATE lapi_parameters SET ledger_end = 50');
    site.server.backrest('check');
    expect(await check(site)).toEqual({
      at: expect.any(String),
      unchecked: [expect.objectContaining({ isLasting: true })],
    });
    expect(await check(site, KEY)).toEqual({ at: expect.any(String), unchecked: [] });

    site.server.shell('cat >> host/data/postgresql.auto.conf', "shared_preload_libraries = 'not_installed'\n");
    await site.cli('backup');
    expect((await check(site, KEY))?.failure).toMatchObject({ name: 'StartNeedsMissing' });
    expect(existsSync(site.stopped)).toBe(false);
  });
}

describeWithPrograms(['pgbackrest'], 'the weekly dry run', () => describeWithPostgres('on a server', defineTests));
