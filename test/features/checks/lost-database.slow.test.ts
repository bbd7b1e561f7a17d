import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openFakeSite, type Site } from '../../support/checks/site.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { appendEvent, queryValue, startVolumeDatabases } from '../../support/sets/volume-databases.ts';

describeWithPostgres('a backup that finds no position', () => {
  let postgres: ThrowawayPostgres;
  let site: Site;

  const useDatabase = (name: string) => {
    site.env['PARTICIPANT'] = postgres.url(name);
    return site.setNodes(
      '{ name: bank, protocol: canton, components: { participant: { postgres: { url: { env: PARTICIPANT } } } } }',
    );
  };

  async function failBackup() {
    site.shiftClock(60_000);
    expect((await site.cli('backup')).exit).not.toBe(0);
    return listPages();
  }

  async function listPages() {
    const { findings } = Assessment.parse((await site.cli('status', '--json')).json()['assessment']);
    return findings.filter(({ alarm }) => alarm === 'NODE_WENT_BACK');
  }

  beforeEach(async () => {
    postgres = await startVolumeDatabases();
    await appendEvent(postgres, 1000);
    site = await openFakeSite();
    await useDatabase('participant');
  });
  afterEach(async () => {
    await site[Symbol.asyncDispose]();
    await postgres.stop();
  });

  test.each([
    ['participant', 'DROP SCHEMA public CASCADE'],
    ['participant', 'TRUNCATE lapi_parameters'],
    ['postgres', 'DROP DATABASE participant'],
  ])('pages after %s: %s, and leads to the recovery', async (database, statement) => {
    await site.run('backup');
    await queryValue(postgres.url(database), statement);

    expect(await failBackup()).toMatchObject([
      { level: 'page', remedy: expect.stringMatching(/^Run `ledgerhold restore run --node bank`/) },
    ]);
  });

  test('pages nobody for a wrong address, before or after it is corrected', async () => {
    await useDatabase('postgres');
    expect(await failBackup()).toEqual([]);

    await useDatabase('participant');
    await site.run('backup');
    await useDatabase('postgres');
    expect(await failBackup()).toEqual([]);

    await useDatabase('participant');
    expect(await listPages()).toEqual([]);
  });
});
