import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { type CliFixture, startCliFixture } from '../support/cli/fixture.ts';
import { handOverToManagedRole, queryOnce } from '../support/postgres/managed.ts';
import { describeWithPostgres } from '../support/postgres.ts';

const CHECK = ['restore', 'check', '--node', 'validator-1'];

describeWithPostgres('a node on a managed server', () => {
  let fixture: CliFixture;
  const administer = (sql: string) => queryOnce(fixture.network.server.url('postgres'), sql);
  const getName = (url: string) => new URL(url).pathname.slice(1);
  const useManagedRole = async () => {
    const { network, env } = fixture;
    await handOverToManagedRole(network);
    env['VALIDATOR_DB_URL'] = network.server.url(getName(network.appUrl), 'ledger');
    env['PARTICIPANT_DB_URL'] = network.server.url(getName(network.participantUrl), 'ledger');
  };
  beforeEach(async () => {
    fixture = await startCliFixture();
  });
  afterEach(() => fixture.stop());

  test('`restore check --node` needs no backup, and passes only a stopped node whose databases fit', async () => {
    const { network, folder } = fixture;
    expect((await fixture.run(CHECK)).json).toMatchObject({
      code: 'NOT_COMPARED',
      open: expect.arrayContaining([expect.stringContaining('stop the node')]),
    });
    await network.halt();
    await useManagedRole();
    expect((await fixture.run(CHECK)).json).toMatchObject({
      code: 'FITS',
      compared: 1,
      unseen: expect.arrayContaining([expect.stringContaining('Readers of'), expect.stringContaining('has pruned')]),
    });
    await queryOnce(network.participantUrl, 'UPDATE participant.lapi_parameters SET ledger_end = 0');
    expect(await fixture.run(CHECK)).toMatchObject({ status: 1, json: { code: 'FORKED' } });
    expect(existsSync(join(folder, 'vault'))).toBe(false);
    expect(await fixture.run(['restore', 'check'])).toMatchObject({ status: 2 });
  });

  test('after a provider’s recovery to an earlier time, the next backup raises NODE_WENT_BACK until it is accepted', async () => {
    const { network, env } = fixture;
    await network.halt();
    const databases = { VALIDATOR_DB_URL: network.appUrl, PARTICIPANT_DB_URL: network.participantUrl };
    for (const url of Object.values(databases))
      await administer(`CREATE DATABASE "${getName(url)}_clone" TEMPLATE "${getName(url)}"`);
    await queryOnce(network.participantUrl, 'UPDATE participant.lapi_parameters SET ledger_end = ledger_end + 100');
    expect(await fixture.run(['backup', '--slot', 'before'])).toMatchObject({ status: 0 });
    for (const [name, url] of Object.entries(databases)) env[name] = `${url}_clone`;
    expect((await fixture.run(CHECK)).json).toMatchObject({ code: 'FITS' });
    await fixture.run(['backup', '--slot', 'after']);
    expect((await fixture.run(['status'])).stdout).toContain('NODE_WENT_BACK');
    expect(await fixture.run(['accept-rollback', '--node', 'validator-1'])).toMatchObject({ status: 0 });
    expect((await fixture.run(['status'])).stdout).not.toContain('NODE_WENT_BACK');

    await administer(`DROP DATABASE "${getName(network.participantUrl)}_clone"`);
    expect((await fixture.run(['status'])).stdout).toContain('the database of validator-1/participant does not exist');
  });

  test('doctor advises what this server has, and takes no other validator’s database for an app', async () => {
    const { network, yaml } = fixture;
    await network.halt();
    await useManagedRole();
    await administer(`CREATE DATABASE neighbor TEMPLATE "${getName(network.participantUrl)}"`);
    await queryOnce(
      network.participantUrl,
      "CREATE TABLE public.big AS SELECT repeat('x', 1000) FROM generate_series(1, 3000)",
    );
    await queryOnce(network.participantUrl, 'ALTER TABLE public.big OWNER TO ledger');
    await fixture.config('ledgerhold.yaml', `${yaml}    every: 2 seconds\n    rateLimit: 1 MB/s\n`);
    expect(await fixture.run(['backup'])).toMatchObject({ status: 0 });
    const { stdout } = await fixture.run(['doctor']);
    expect(stdout).toMatch(/participant has outgrown dumps.*provider’s point-in-time recovery/);
    expect(stdout).toContain('has databases of other nodes that are not in the config: neighbor');
    expect(stdout).not.toMatch(/role: app|with pgBackRest/);
    expect((await fixture.run(['plan'])).stdout).toContain('provider’s point-in-time recovery');
  });

  const APPLY = ['restore', 'apply', 'plan.json', '--fenced', '--identity', 'identity.txt'];
  const queryAs = (user: string, database: string, sql: string) =>
    queryOnce(fixture.network.server.url(database, user), sql);
  /** The node's role `ledger` owns the tables, and `backup` is in the config. Resolves to the participant's database. */
  const useProvider = async (setup: (database: string) => string) => {
    const { network, env } = fixture;
    await network.halt();
    await handOverToManagedRole(network);
    await administer(`REVOKE cloudsqlsuperuser FROM ledger; CREATE ROLE azure_pg_admin;
      CREATE ROLE backup LOGIN CREATEDB IN ROLE ledger PASSWORD '${network.server.password}'`);
    for (const [name, url] of Object.entries({
      VALIDATOR_DB_URL: network.appUrl,
      PARTICIPANT_DB_URL: network.participantUrl,
    })) {
      await queryOnce(
        url,
        `CREATE TABLE public.own (id serial); ALTER TABLE public.own OWNER TO ledger; ${setup(`"${getName(url)}"`)}`,
      );
      env[name] = network.server.url(getName(url), 'backup');
    }
    expect(await fixture.run(['backup'])).toMatchObject({ status: 0 });
    await fixture.run(['restore', 'plan', '--out', 'plan.json']);
    return getName(network.participantUrl);
  };
  const WORK = `UPDATE participant.lapi_parameters SET ledger_end = ledger_end; INSERT INTO public.own DEFAULT VALUES;
    ALTER TABLE participant.lapi_parameters ADD note text; CREATE TABLE public.added ()`;
  const getSql = (remedy = '') => remedy.slice(remedy.search(/(GRANT|ALTER) /));

  test('where a group owns the database, as on Cloud SQL, the node gets its tables back, or nothing is loaded', async () => {
    const database = await useProvider(
      (name) => `ALTER DATABASE ${name} OWNER TO cloudsqlsuperuser; GRANT cloudsqlsuperuser TO backup;
        GRANT ALL ON SCHEMA public TO ledger`,
    );
    await administer('REVOKE ledger FROM backup; GRANT pg_read_all_data TO backup');
    expect((await fixture.run(['doctor'])).stdout).toContain('would lock the node out');
    const { error } = (await fixture.run([...APPLY, '--dry-run'])).json;
    expect(error).toMatchObject({ name: 'NodeLockedOut' });
    await administer(getSql(error?.remedy));
    expect((await fixture.run(APPLY)).json).toMatchObject({ code: 'RESTORED' });
    await queryAs('ledger', database, WORK);
  });

  test('a node in the group that owns the database needs no membership of the restoring user', async () => {
    const database = await useProvider(
      (name) => `ALTER DATABASE ${name} OWNER TO cloudsqlsuperuser; GRANT cloudsqlsuperuser TO backup, ledger`,
    );
    await administer('REVOKE ledger FROM backup; GRANT pg_read_all_data TO backup');
    expect((await fixture.run(['doctor'])).stdout).not.toContain('would lock the node out');
    expect((await fixture.run(APPLY)).json).toMatchObject({ code: 'RESTORED' });
    await queryAs('ledger', database, WORK);
  });

  test('the master user of RDS, who may write to every table, is not taken for the node', async () => {
    await administer('CREATE ROLE rds_superuser IN ROLE pg_write_all_data; CREATE ROLE master IN ROLE rds_superuser');
    const database = await useProvider(() => 'CREATE SCHEMA monitoring AUTHORIZATION master');
    expect((await fixture.run(APPLY)).json).toMatchObject({ code: 'RESTORED' });
    await queryAs('ledger', database, WORK);
  });

  test('where `public` belongs to the provider, as on Azure, the error names the membership that the restore needs', async () => {
    const database = await useProvider(
      () => 'ALTER SCHEMA public OWNER TO azure_pg_admin; GRANT ALL ON SCHEMA public TO ledger',
    );
    await administer('ALTER DATABASE template0 ALLOW_CONNECTIONS true');
    await queryAs(
      'postgres',
      'template0',
      'ALTER SCHEMA public OWNER TO azure_pg_admin; REVOKE CREATE ON SCHEMA public FROM PUBLIC',
    );
    const remedy = (await fixture.run(APPLY)).json.error?.remedy;
    await administer(getSql(remedy).replace(/`.*/s, ''));
    expect((await fixture.run(APPLY)).json).toMatchObject({ code: 'RESTORED' });
    await queryAs('ledger', database, WORK);
  });

  test('if the node has changed its role since the backup, the swap waits for the printed SQL or for `--accept`', async () => {
    const { network } = fixture;
    const database = await useProvider(() => '');
    await administer(`CREATE ROLE heir LOGIN ROLE backup PASSWORD '${network.server.password}'; CREATE ROLE monitor`);
    await queryOnce(network.participantUrl, 'REASSIGN OWNED BY ledger TO heir; GRANT SELECT ON public.own TO monitor');
    const readOid = () => administer(`SELECT oid FROM pg_database WHERE datname = '${database}'`);
    const before = await readOid();
    const { error } = (await fixture.run(APPLY)).json;
    expect(error).toMatchObject({ name: 'NodeLockedOut', remedy: expect.not.stringContaining('monitor') });
    expect(await readOid()).toEqual(before);
    await queryAs('backup', /in the database (\S+):/.exec(error?.remedy ?? '')?.[1] ?? '', getSql(error?.remedy));
    expect((await fixture.run(APPLY)).json).toMatchObject({ code: 'RESTORED' });
    await queryAs('heir', database, WORK);

    await fixture.run(['restore', 'plan', '--out', 'again.json']);
    const again = APPLY.with(2, 'again.json');
    expect((await fixture.run(again)).json.error).toMatchObject({ name: 'NodeLockedOut' });
    const accepted = await fixture.run([...again, '--accept', 'locked-out']);
    expect(accepted.json).toMatchObject({ code: 'RESTORED' });
    expect(accepted.stdout + accepted.stderr).toContain(`Run this in ${database} before you start the node`);
  });

  test('a plan names a `temp_file_limit` that is too low, and a user who may lift it restores', async () => {
    const { network } = fixture;
    await network.halt();
    await queryOnce(
      network.participantUrl,
      'CREATE TABLE public.big AS SELECT md5(i::text) FROM generate_series(1, 300000) i; CREATE INDEX ON public.big (md5)',
    );
    await useManagedRole();
    await administer(
      "ALTER ROLE ledger SET temp_file_limit = '1MB'; ALTER ROLE ledger SET maintenance_work_mem = '1MB'",
    );
    await fixture.run(['backup']);
    expect((await fixture.run(['restore', 'plan'])).stdout).toContain('SET temp_file_limit = -1');
    await administer('GRANT SET ON PARAMETER temp_file_limit TO ledger');
    expect((await fixture.run(['restore', 'plan', '--out', 'plan.json'])).stdout).not.toContain('temp_file_limit');
    const apply = ['restore', 'apply', 'plan.json', '--fenced', '--identity', 'identity.txt'];
    expect((await fixture.run(apply)).json).toEqual(expect.objectContaining({ ok: true }));
  });
});
