import { execFileSync } from 'node:child_process';
import { chmod, readFile, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { renderDemoConfig, SECRET_VARIABLE } from '#cli/demo/network/config.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { parseRestoreMark } from '#core/restore/state.ts';
import { applyRestore } from '#features/restore/apply/apply.ts';
import { ApplyJson, toApplyJson } from '#features/restore/apply/json.ts';
import { dropNamedLeftoverDatabases, RemoveJson } from '#features/restore/apply/remove.ts';
import type { ApplyRequest } from '#features/restore/contracts/target.ts';
import { previewDatabaseRestores } from '#features/restore/kinds/dump/load/preview.ts';
import {
  type ApplyOptions,
  type RestoreStep,
  restorePlannedDatabases,
} from '#features/restore/kinds/dump/load/restore.ts';
import { undoDatabaseRestores } from '#features/restore/kinds/dump/load/undo.ts';
import { querySwapNames } from '#features/restore/kinds/dump/plan.ts';
import { dropLeftoverDatabases } from '#features/restore/shared/leftover-databases.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { createAgeDecryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { createStatementRunner } from '#io/postgres/sessions/statement-runner.ts';
import { loadCheckedSet } from '#vault/verify/verified-set.ts';
import { loadTestContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { type RestoreFixture, startRestoreFixture } from '../../support/restore/fixture.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

describeWithPostgres('restore apply', () => {
  let fixture: RestoreFixture;
  beforeAll(async () => {
    fixture = await startRestoreFixture();
  });
  afterAll(() => fixture.stop());

  const rowsIn = async (database: string): Promise<number> => {
    const client = await connectPostgres(fixture.network.server.url(database));
    const { rows } = await client.query<{ n: string }>(
      `SELECT count(*) AS n FROM pg_tables WHERE schemaname NOT IN ('pg_catalog', 'information_schema')`,
    );
    await client.end();
    return Number(rows[0]?.n);
  };
  const commentOf = async (database: string): Promise<string | null> => {
    const client = await connectPostgres(fixture.network.server.url('postgres'));
    const { rows } = await client.query<{ c: string | null }>(
      `SELECT shobj_description(oid, 'pg_database') AS c FROM pg_database WHERE datname = $1`,
      [database],
    );
    await client.end();
    return rows[0]?.c ?? null;
  };
  const steps = (into: RestoreStep[]) => (step: RestoreStep) => void into.push(step);

  test('restore apply swaps in the restored databases by renaming, and keeps the old ones', async () => {
    const { plan, options } = await fixture.target('plain');
    const seen: RestoreStep[] = [];
    expect(await restorePlannedDatabases(plan, { ...options, onStep: steps(seen) })).toEqual([
      {
        component: 'validator-app',
        database: 'plain_app',
        keptAs: 'plain_app_before_validator-1-1',
        lost: [],
        leftOut: [],
        compared: { positions: true, tables: expect.any(Number), rows: expect.any(Number) },
      },
      {
        component: 'participant',
        database: 'plain_participant',
        lost: [],
        leftOut: [],
        keptAs: 'plain_participant_before_validator-1-1',
        compared: { positions: true, tables: expect.any(Number), rows: expect.any(Number) },
      },
    ]);
    expect(seen.filter(({ kind }) => kind !== 'restoring').map(({ kind }) => kind)).toEqual([
      'checked',
      'checked',
      'in-place',
      'in-place',
    ]);
    expect(await fixture.databases('plain')).toEqual([
      'plain_app',
      'plain_app_before_validator-1-1',
      'plain_participant',
      'plain_participant_before_validator-1-1',
    ]);
    expect([await rowsIn('plain_app'), await rowsIn('plain_app_before_validator-1-1')]).toEqual([4, 0]);
    expect(parseRestoreMark(await commentOf('plain_app_before_validator-1-1'))).toMatchObject({
      set: 'validator-1/1',
      state: 'replaced',
      plan: plan.id,
      fencedBy: 'a test',
    });
  });

  test('a restore plan can be previewed, applied and undone, and its leftover databases removed', async () => {
    const { plan, options } = await fixture.target('direct');
    const { folder: cwd, network, keys } = fixture;
    await writeFile(join(cwd, 'ledgerhold.yaml'), renderDemoConfig(network, (await generateAgeIdentity()).recipient));
    await writeFile(join(cwd, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
    const env = {
      ...process.env,
      [SECRET_VARIABLE]: network.client.clientSecret,
      LEDGERHOLD_DEMO_APP_URL: options.source('validator-app').url,
      LEDGERHOLD_DEMO_PARTICIPANT_URL: options.source('participant').url,
    };
    const events: ProgressEvent[] = [];
    const ctx = await loadTestContext({ cwd, env, events });
    const apply = async (request: Partial<ApplyRequest>) => {
      const common = { plan, planFile: 'plan.json', identity: 'identity.txt', fenced: {} };
      const result = await applyRestore(ctx, { ...common, ...request });
      assertMatchesSchema(ApplyJson, toApplyJson(result));
      return result;
    };
    expect(await apply({ dryRun: true })).toMatchObject({ kind: 'databases-previewed', status: 'previewed' });
    expect(await apply({ undo: true })).toMatchObject({ kind: 'databases-undone', status: 'not-undone' });
    const seen: RestoreStep[] = [];
    expect(await apply({ openProgress: async () => ({ onStep: steps(seen), close: async () => {} }) })).toMatchObject({
      kind: 'databases-restored',
      status: 'restored',
      removeCommand:
        'ledgerhold restore remove direct_app_before_validator-1-1 direct_participant_before_validator-1-1',
    });
    expect(seen.at(-1)).toEqual({ kind: 'in-place', component: 'participant' });
    const back = [{ outcome: 'back', keptAs: 'direct_app_validator-1-1' }, { outcome: 'back' }];
    expect(await apply({ undo: true, dryRun: true })).toMatchObject({ status: 'previewed', databases: back });
    expect(await apply({ undo: true })).toMatchObject({ status: 'undone', databases: back, forks: [] });

    await expect(dropNamedLeftoverDatabases(ctx, { databases: ['direct_app'] })).rejects.toMatchObject({
      name: 'NotLeftOver',
    });
    const databases = ['direct_app_validator-1-1', 'direct_participant_validator-1-1'];
    const removed = await dropNamedLeftoverDatabases(ctx, { databases });
    assertMatchesSchema(RemoveJson, removed);
    expect(removed.databases.map(({ database }) => database).toSorted()).toEqual(databases);
    expect(await fixture.databases('direct')).toEqual(['direct_app', 'direct_participant']);
    expect(events.filter(({ message }) => message.includes('no record'))).toEqual([]);
  });

  const sql = async (database: string, ...commands: string[]) => {
    const client = await connectPostgres(fixture.network.server.url(database));
    for (const command of commands) await client.query(command);
    await client.end();
  };
  const again = (plan: RestorePlan): RestorePlan => ({ ...plan, id: `${plan.id} again` });

  test('a second restore plan can be applied after the first, and each can be undone', async () => {
    const { plan, options } = await fixture.target('twice');
    await sql('postgres', `COMMENT ON DATABASE twice_app IS 'ours since 2020'`);
    await restorePlannedDatabases(plan, options);
    expect(await commentOf('twice_app')).toBe('ours since 2020');
    await sql('twice_app', 'CREATE TABLE since_then (id int)');
    const set = await loadCheckedSet('validator-1', 1, options);
    expect([...(await querySwapNames(again(plan), set, options)).values()]).toEqual([
      { beside: 'twice_app_validator-1-1', keptAs: 'twice_app_before_validator-1-1.2' },
      { beside: 'twice_participant_validator-1-1', keptAs: 'twice_participant_before_validator-1-1.2' },
    ]);
    expect((await restorePlannedDatabases(again(plan), options)).map(({ keptAs }) => keptAs)).toEqual([
      'twice_app_before_validator-1-1.2',
      'twice_participant_before_validator-1-1.2',
    ]);
    expect([await rowsIn('twice_app'), await rowsIn('twice_app_before_validator-1-1.2')]).toEqual([4, 5]);
    await undoDatabaseRestores(again(plan), options);
    expect(await rowsIn('twice_app')).toBe(5);
    await undoDatabaseRestores(plan, options);
    expect([await rowsIn('twice_app'), await commentOf('twice_app')]).toEqual([0, 'ours since 2020']);
  });

  test('a full restore succeeds after one of the node’s databases was restored alone and then modified', async () => {
    const { plan, options } = await fixture.target('half');
    const alone = plan.components.filter(({ component }) => component === 'validator-app');
    await restorePlannedDatabases({ ...again(plan), components: alone }, options);
    await sql('half_app', 'UPDATE validator.store_last_ingested_offsets SET last_ingested_offset = NULL');
    expect(await restorePlannedDatabases(plan, options)).toHaveLength(2);
    expect(await rowsIn('half_participant')).toBeGreaterThan(0);
  });

  test('a restore with a new plan succeeds after an earlier restore was aborted halfway', async () => {
    const { plan, options } = await fixture.target('parts');
    const end = new AbortController();
    // The app's is restored by then, and neither is in place.
    const onStep = (step: RestoreStep) => {
      if (step.kind === 'restoring' && step.component === 'participant') end.abort(new Error('enough'));
    };
    await expect(restorePlannedDatabases(plan, { ...options, onStep, signal: end.signal })).rejects.toThrow('enough');
    expect(await fixture.databases('parts')).toContain('parts_app_validator-1-1');
    expect(await restorePlannedDatabases(again(plan), options)).toHaveLength(2);
    expect(await fixture.databases('parts')).toHaveLength(4);
  });

  test('a loaded database is not loaded again after an interruption, unless it was changed', async () => {
    const { plan, options } = await fixture.target('kept');
    const interrupt = async () => {
      const end = new AbortController();
      const seen = new Set<string>();
      const onStep = ({ kind, component }: RestoreStep) => {
        if (kind === 'restoring') seen.add(component);
        if (component === 'participant') end.abort(new Error('enough'));
      };
      await expect(restorePlannedDatabases(plan, { ...options, jobs: 1, onStep, signal: end.signal })).rejects.toThrow(
        'enough',
      );
      return [...seen];
    };
    expect([await interrupt(), await interrupt()]).toEqual([['validator-app', 'participant'], ['participant']]);
    await sql('kept_app_validator-1-1', 'UPDATE validator.store_last_ingested_offsets SET last_ingested_offset = NULL');
    await expect(restorePlannedDatabases(plan, options)).rejects.toMatchObject({ kind: 'violation' });
    expect(await restorePlannedDatabases(plan, options)).toHaveLength(2);
  });

  test('a restore goes on, with its lock, after its control connections were closed', async () => {
    const { plan, options } = await fixture.target('closed');
    const { tools, url } = fixture.network.server;
    // Blocks this process, so that the restore stands still meanwhile.
    const psql = (query: string) =>
      execFileSync(join(tools, 'psql'), ['-XAt', '-c', query, url('postgres')], { encoding: 'utf8' }).trim();
    let closed: string | undefined;
    let locks: string | undefined;
    const onStep = ({ kind }: RestoreStep) => {
      closed ??= psql(`SELECT count(pg_terminate_backend(pid, 60000)) > 1 FROM pg_stat_activity
        WHERE application_name = 'ledgerhold' AND datname = 'postgres'`);
      if (kind === 'checked') locks ??= psql(`SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'`);
    };
    expect(await restorePlannedDatabases(plan, { ...options, jobs: 1, onStep })).toHaveLength(2);
    expect([closed, locks]).toEqual(['t', '1']);
  });

  test('a load replaces an idle connection that was closed, but never goes on in another database', async () => {
    await sql('postgres', 'CREATE DATABASE idle');
    const options = { environment: process.env };
    const runner = createStatementRunner(
      parseConnection({ url: fixture.network.server.url('idle') }),
      undefined,
      options,
    );
    const runAfter = async (...commands: string[]) => {
      await sql('postgres', ...commands, 'SELECT pg_sleep(0.2)');
      return runner.run('SELECT 1');
    };
    await runAfter();
    expect(
      await runAfter(`SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = 'idle'`),
    ).toBeUndefined();
    await expect(runAfter('DROP DATABASE idle WITH (FORCE)', 'CREATE DATABASE idle')).rejects.toThrow(
      'may have lost rows',
    );
    await runner.close();
  });

  /** Both databases of a new target, the property of a role that is no superuser. */
  const ownedBy = async (role: string, target: string) => {
    const admin = await connectPostgres(fixture.network.server.url('postgres'));
    await admin.query(`CREATE ROLE ${role} LOGIN CREATEDB PASSWORD '${fixture.network.server.password}'`);
    const made = await fixture.target(target);
    for (const database of ['app', 'participant'])
      await admin.query(`ALTER DATABASE ${target}_${database} OWNER TO ${role}`);
    return { ...made, admin };
  };
  const as = (role: string, { source, ...options }: ApplyOptions): ApplyOptions => {
    const url = (component: string) => new URL(source(component).url);
    return { ...options, source: (component) => ({ url: Object.assign(url(component), { username: role }).href }) };
  };

  test('a restore loads its databases in parallel, unless it is limited to one job', async () => {
    for (const [jobs, isSideBySide] of [
      [1, false],
      [2, true],
    ] as const) {
      const { plan, options } = await fixture.target(`jobs_${jobs}`);
      const seen: RestoreStep[] = [];
      await restorePlannedDatabases(plan, { ...options, jobs, onStep: steps(seen) });
      const components = seen.filter(({ kind }) => kind === 'restoring').map(({ component }) => component);
      expect(components.indexOf('participant') < components.lastIndexOf('validator-app')).toBe(isSideBySide);
    }
  });

  test('a restore reduces its parallel jobs to fit the PostgreSQL connection limit', async () => {
    const { plan, options } = await fixture.target('few');
    const { server } = fixture.network;
    const admin = await connectPostgres(server.url('postgres'));
    await admin.query(`CREATE ROLE few LOGIN CREATEDB CONNECTION LIMIT 2 PASSWORD '${server.password}'`);
    for (const name of ['few_app', 'few_participant']) await admin.query(`ALTER DATABASE ${name} OWNER TO few`);
    const warnings: string[] = [];
    const asFew: ApplyOptions = {
      ...options,
      source: (component) => ({ url: options.source(component).url.replace('//postgres:', '//few:') }),
      jobs: 50,
      onWarning: (message) => warnings.push(message),
    };
    await expect(restorePlannedDatabases(plan, asFew)).rejects.toMatchObject({
      name: 'DatabaseUnavailable',
      remedy: expect.stringContaining('CONNECTION LIMIT'),
    });
    expect([await rowsIn('few_app'), await rowsIn('few_participant')]).toEqual([0, 0]);
    await admin.query('ALTER ROLE few CONNECTION LIMIT 8');
    await admin.end();
    expect(await restorePlannedDatabases(plan, asFew)).toHaveLength(2);
    expect(warnings.findLast((each) => each.includes('--jobs'))).toMatch(/ only --jobs 2$/);
  });

  test('restore apply cancels a statement that a killed attempt left running in its temporary database', async () => {
    const { plan, options } = await fixture.target('orphan');
    const abort = new AbortController();
    const onStep = () => abort.abort(new Error('enough'));
    await expect(restorePlannedDatabases(plan, { ...options, jobs: 1, signal: abort.signal, onStep })).rejects.toThrow(
      'enough',
    );
    const staging = fixture.network.server.url('orphan_app_validator-1-1');
    const orphan = await connectPostgres(`${staging}?application_name=ledgerhold`);
    orphan.on('error', () => undefined);
    const ended = orphan.query('SELECT pg_sleep(600)').catch((error: unknown) => error);
    expect(await restorePlannedDatabases(plan, options)).toHaveLength(2);
    expect(await ended).toMatchObject({ code: '57P01' });
  });

  test('the restored database gets the old one’s owner, grants and settings', async () => {
    const { plan, options, admin } = await ownedBy('app', 'owned');
    await admin.query('CREATE ROLE auditor');
    for (const command of [
      'ALTER DATABASE owned_app SET search_path TO "$user", public, "odd, name"',
      `ALTER DATABASE owned_app SET work_mem TO '5MB'`,
      `ALTER DATABASE owned_app SET ledgerhold.test TO 'it''s, "kept"'`,
      'ALTER DATABASE owned_app SET default_transaction_read_only TO off',
      `ALTER ROLE app IN DATABASE owned_app SET statement_timeout TO '77s'`,
      'ALTER DATABASE owned_app CONNECTION LIMIT 17',
      'REVOKE CONNECT ON DATABASE owned_app FROM PUBLIC',
      'GRANT CONNECT ON DATABASE owned_app TO auditor WITH GRANT OPTION',
    ])
      await admin.query(command);
    const readProperties = async (database: string) => {
      const { rows } = await admin.query(
        `SELECT pg_get_userbyid(datdba) AS owner, datconnlimit, array(SELECT aclexplode(datacl)::text ORDER BY 1) AS acl,
           array(SELECT setrole::regrole || array_to_string(setconfig, ';') FROM pg_db_role_setting
                 WHERE setdatabase = d.oid ORDER BY setrole) AS settings
         FROM pg_database d WHERE datname = $1`,
        [database],
      );
      return rows[0];
    };
    const before = await readProperties('owned_app');
    expect((await restorePlannedDatabases(plan, options)).map(({ lost }) => lost)).toEqual([[], []]);
    expect(await readProperties('owned_app')).toEqual(before);
    expect(before).toMatchObject({ owner: 'app', datconnlimit: 17 });
    await admin.end();
    const app = await connectPostgres(fixture.network.server.url('owned_participant', 'app'));
    expect((await app.query('UPDATE participant.lapi_parameters SET ledger_end = ledger_end + 1')).rowCount).toBe(1);
    const { rows } = await app.query(`SELECT DISTINCT tableowner FROM pg_tables WHERE schemaname = 'participant'`);
    expect(rows).toEqual([{ tableowner: 'app' }]);
    await app.end();
  });

  test('a non-superuser can restore a database they own, and is told which settings were not restored', async () => {
    const { plan, options, admin } = await ownedBy('modest', 'modest');
    await admin.query(`ALTER DATABASE modest_app SET log_statement TO 'ddl'`);
    await admin.query(`ALTER DATABASE modest_app SET work_mem TO '5MB'`);
    await admin.query('ALTER ROLE modest SET default_transaction_read_only = on');
    await admin.end();
    expect((await restorePlannedDatabases(plan, as('modest', options))).map(({ lost }) => lost)).toEqual([
      ['log_statement'],
      [],
    ]);
    expect((await restorePlannedDatabases(plan, as('modest', options)))[0]?.lost).toEqual(['log_statement']);
  });

  test('a restore is refused if the user is not a member of the database owner’s role', async () => {
    const { plan, options, admin } = await ownedBy('landlord', 'rented');
    await admin.query(`CREATE ROLE tenant LOGIN CREATEDB PASSWORD '${fixture.network.server.password}'`);
    await expect(restorePlannedDatabases(plan, as('tenant', options))).rejects.toMatchObject({
      name: 'NotTheOwner',
      kind: 'refused',
      message: 'database rented_app belongs to landlord, and tenant may not act as landlord',
    });
    expect(await fixture.databases('rented')).toEqual(['rented_app', 'rented_participant']);
    await admin.query('GRANT landlord TO tenant');
    await admin.end();
    expect(await restorePlannedDatabases(plan, as('tenant', options))).toHaveLength(2);
    const landlord = await connectPostgres(fixture.network.server.url('rented_participant', 'landlord'));
    expect((await landlord.query('UPDATE participant.lapi_parameters SET ledger_end = ledger_end')).rowCount).toBe(1);
    await landlord.end();
  });

  test('a restore is refused up front if pg_hba.conf blocks its temporary database', async () => {
    const { plan, options } = await fixture.target('listed');
    const admin = await connectPostgres(fixture.network.server.url('postgres'));
    const file = join(fixture.network.server.socketDir, 'data/pg_hba.conf');
    const rules = await readFile(file, 'utf8');
    const ruled = async (text: string) => {
      await writeFile(file, text);
      await admin.query('SELECT pg_reload_conf()');
      const { rows } = await admin.query<{ n: string }>('SELECT count(*) AS n FROM pg_hba_file_rules');
      return Number(rows[0]?.n);
    };
    const before = await ruled(rules);
    expect(await ruled(`host "listed_app_validator-1-1" all all reject\n${rules}`)).toBe(before + 1);
    // The server reads its rules some time after it was told to.
    const isRefused = async () =>
      connectPostgres(fixture.network.server.url('listed_app_validator-1-1')).then(
        () => undefined,
        ({ message }: Error) => message.includes('pg_hba.conf rejects') || undefined,
      );
    await pollUntilDefined(isRefused, 'the new rule holds');
    const refusal = {
      name: 'NotReadyToRestore',
      message: expect.stringContaining('the permission to connect to listed_app_validator-1-1'),
    };
    await expect(previewDatabaseRestores(plan, options)).rejects.toMatchObject(refusal);
    await expect(restorePlannedDatabases(plan, options)).rejects.toMatchObject(refusal);
    expect(await fixture.databases('listed')).toEqual(['listed_app', 'listed_participant']);
    await ruled(rules);
    await admin.end();
    expect(await previewDatabaseRestores(plan, options)).toMatchObject([{ doubts: [] }, { doubts: [] }]);
  });

  test('restore apply refuses a backup that is too old, unless its age was explicitly accepted', async () => {
    const { plan, options } = await fixture.target('stale');
    const late = { ...options, clock: { now: () => new Date(Date.now() + 31 * 86_400_000) } };
    await expect(restorePlannedDatabases(plan, late)).rejects.toMatchObject({
      name: 'NoSafeSet',
      kind: 'refused',
      message: expect.stringContaining('it is 31.0 days old; the limit is 30'),
    });
    await expect(previewDatabaseRestores(plan, late)).rejects.toMatchObject({ name: 'NoSafeSet' });
    expect(await fixture.databases('stale')).toEqual(['stale_app', 'stale_participant']);
    const accepted = [{ hazard: 'old' as const, why: 'a person said so' }];
    expect(await restorePlannedDatabases({ ...plan, accepted }, late)).toHaveLength(2);
  });

  test('applying a finished restore plan again changes nothing, even while the node is running', async () => {
    const { plan, options } = await fixture.target('again');
    const first = await restorePlannedDatabases(plan, options);
    const client = await connectPostgres(fixture.network.server.url('again_participant'));
    await client.query('UPDATE participant.lapi_parameters SET ledger_end = ledger_end + 100');
    const { at } = parseRestoreMark(await commentOf('again_app_before_validator-1-1')) ?? {};
    const second = await restorePlannedDatabases(plan, options);
    expect(second.map(({ inPlaceSince: _, ...rest }) => rest)).toEqual(first.map(({ compared: _, ...rest }) => rest));
    expect([first[0]?.inPlaceSince, second[0]?.inPlaceSince]).toEqual([undefined, at]);
    await client.end();
  });

  test('restore apply creates the databases if they do not exist', async () => {
    const { plan, options } = await fixture.target('fresh');
    const admin = await connectPostgres(fixture.network.server.url('postgres'));
    for (const database of ['fresh_app', 'fresh_participant']) await admin.query(`DROP DATABASE ${database}`);
    await admin.end();
    expect((await restorePlannedDatabases(plan, options)).map(({ keptAs }) => keptAs)).toEqual([null, null]);
    expect(await fixture.databases('fresh')).toEqual(['fresh_app', 'fresh_participant']);
    expect((await undoDatabaseRestores(plan, options)).map(({ outcome }) => outcome)).toEqual([
      'set-aside',
      'set-aside',
    ]);
    expect(await fixture.databases('fresh')).toEqual(['fresh_app_validator-1-1', 'fresh_participant_validator-1-1']);
  });

  test('undoing a restore brings back the old databases, and keeps the restored ones', async () => {
    const { plan, options } = await fixture.target('back');
    await restorePlannedDatabases(plan, options);
    expect((await undoDatabaseRestores(plan, options)).map(({ outcome }) => outcome)).toEqual(['back', 'back']);
    expect(await fixture.databases('back')).toEqual([
      'back_app',
      'back_app_validator-1-1',
      'back_participant',
      'back_participant_validator-1-1',
    ]);
    expect(await rowsIn('back_app')).toBe(0);
    expect(await restorePlannedDatabases(plan, options)).toHaveLength(2);
    expect(await fixture.databases('back')).toContain('back_app_validator-1-1');
  });

  test('a restore is undone completely or not at all', async () => {
    const { plan, options } = await fixture.target('whole');
    await restorePlannedDatabases(plan, options);
    const app = {
      ...again(plan),
      components: plan.components.filter(({ component }) => component === 'validator-app'),
    };
    await restorePlannedDatabases(app, options);
    const there = await fixture.databases('whole');
    const partial = {
      name: 'PartialUndo',
      kind: 'refused',
      message: 'participant alone would go back, and whole_app would stay: the node would fork',
    };
    await expect(undoDatabaseRestores(plan, options)).rejects.toMatchObject(partial);
    expect(await fixture.databases('whole')).toEqual(there);
    await undoDatabaseRestores(app, options);
    // Another plan has the same id if it continued this one.
    await expect(undoDatabaseRestores({ ...plan, components: app.components }, options)).rejects.toMatchObject({
      message: 'validator-app alone would go back, and whole_participant would stay: the node would fork',
    });
    expect((await undoDatabaseRestores(plan, options)).map(({ outcome }) => outcome)).toEqual(['back', 'back']);
    await restorePlannedDatabases(plan, options);
    const { removed, orphans } = await remove('whole_app_before_validator-1-1', options);
    expect([removed, orphans].map((each) => each.map(({ database }) => database))).toEqual([
      ['whole_app_before_validator-1-1'],
      ['whole_participant_before_validator-1-1'],
    ]);
    await expect(undoDatabaseRestores(plan, options)).rejects.toMatchObject(partial);
  });

  const remove = (database: string, { source, vault, environment }: ApplyOptions) =>
    dropLeftoverDatabases('validator-1', [database], ['validator-app', 'participant'].map(source), {
      environment,
      vault,
    });

  test('a failed undo of a restore can be resumed, even if the databases have different owners', async () => {
    const { plan, options, admin } = await ownedBy('tenant_a', 'users');
    await admin.query(`CREATE ROLE tenant_b LOGIN CREATEDB PASSWORD '${fixture.network.server.password}'`);
    await admin.query('ALTER DATABASE users_participant OWNER TO tenant_b');
    const source = (component: string) =>
      as(component === 'participant' ? 'tenant_b' : 'tenant_a', options).source(component);
    const both = { ...options, source };
    expect(await restorePlannedDatabases(plan, both)).toHaveLength(2);
    await admin.query('ALTER ROLE tenant_b NOCREATEDB');
    await expect(undoDatabaseRestores(plan, both)).rejects.toMatchObject({
      message: expect.stringContaining('permission denied'),
    });
    await admin.query('ALTER ROLE tenant_b CREATEDB');
    await admin.end();
    expect((await undoDatabaseRestores(plan, both)).map(({ outcome }) => outcome)).toEqual(['untouched', 'back']);
  });

  test('restore apply never replaces another participant’s database, or the wrong kind of database', async () => {
    const { plan, options } = await fixture.target('others');
    await restorePlannedDatabases(plan, options);
    await sql('others_participant', `UPDATE participant.common_node_id SET identifier = 'bigbank'`);
    await sql(
      'others_participant',
      `UPDATE participant.lapi_parameters SET participant_id = replace(participant_id, split_part(participant_id, '::', 1), 'bigbank')`,
    );
    const foreign = { name: 'ForeignDatabase', message: expect.stringContaining('belongs to PAR::bigbank::1220') };
    await expect(previewDatabaseRestores(again(plan), options)).rejects.toMatchObject(foreign);
    await expect(restorePlannedDatabases(again(plan), options)).rejects.toMatchObject(foreign);
    await sql('others_app', 'ALTER SCHEMA validator RENAME TO elsewhere');
    await sql('postgres', 'ALTER DATABASE others_participant RENAME TO others_third');
    await sql('postgres', 'ALTER DATABASE others_app RENAME TO others_participant');
    await expect(restorePlannedDatabases(again(plan), options)).rejects.toMatchObject({
      name: 'ForeignDatabase',
      message: expect.stringContaining('others_participant is that of a validator-app'),
    });
    expect(await rowsIn('others_third')).toBeGreaterThan(0);
  });

  test('a participant that came back with a fresh identity is set aside, but only if a person agrees', async () => {
    const { plan, options } = await fixture.target('reborn');
    await restorePlannedDatabases(plan, options);
    const namespace = `1220${'f'.repeat(64)}`;
    await sql(
      'reborn_participant',
      `UPDATE participant.common_node_id SET namespace = '${namespace}'`,
      `UPDATE participant.lapi_parameters SET participant_id = split_part(participant_id, '::', 1) || '::${namespace}'`,
    );
    const fresh = { name: 'FreshIdentity', message: expect.stringContaining(namespace) };
    await expect(previewDatabaseRestores(again(plan), options)).rejects.toMatchObject(fresh);
    await sql('reborn_participant', 'UPDATE participant.lapi_parameters SET ledger_end = NULL');
    await expect(restorePlannedDatabases(again(plan), options)).rejects.toMatchObject(fresh);
    const restored = await restorePlannedDatabases(again(plan), { ...options, maySetAside: async () => true });
    const readNamespace = async (database: string) => {
      const client = await connectPostgres(fixture.network.server.url(database));
      const { rows } = await client.query('SELECT namespace FROM participant.common_node_id');
      await client.end();
      return rows;
    };
    const kept = restored.find(({ component }) => component === 'participant')?.keptAs ?? '';
    expect(await readNamespace(kept)).toEqual([{ namespace }]);
    expect(await readNamespace('reborn_participant')).not.toEqual([{ namespace }]);
  });

  test('removing a database left by a restore is refused if only a superuser may drop it', async () => {
    const { plan, options, admin } = await ownedBy('subscriber', 'subscribed');
    await sql(
      'subscribed_app',
      `CREATE SUBSCRIPTION feed CONNECTION 'port=1' PUBLICATION p WITH (connect = false, slot_name = NONE)`,
    );
    await restorePlannedDatabases(plan, options);
    await admin.end();
    const name = 'subscribed_app_before_validator-1-1';
    await expect(remove(name, as('subscriber', options))).rejects.toMatchObject({
      name: 'ForeignSubscription',
      kind: 'refused',
      message: `database ${name} was not removed: it has the subscription feed of postgres`,
    });
    expect((await remove(name, options)).removed).toHaveLength(1);
    expect(await fixture.databases(name)).toEqual([]);
  });

  /** Everything that must be refused, and the name it is refused by. */
  test.each<[string, string, (plan: RestorePlan, options: ApplyOptions) => Promise<[RestorePlan, ApplyOptions]>]>([
    ['a node that was not stopped', 'FenceMissing', async (plan, { fencedBy: _, ...rest }) => [plan, rest]],
    [
      'to run without a trusted public key',
      'SetNotProven',
      async (plan, options) => [plan, { ...options, publicKeys: [] }],
    ],
    [
      'a plan for another manifest',
      'PlanOutdated',
      async (plan, options) => [{ ...plan, manifest: plan.components[0]?.artifact.sha256 ?? plan.manifest }, options],
    ],
    [
      'a plan that names another file',
      'PlanOutdated',
      async (plan, options) => {
        const [identities, app, participant] = plan.components;
        if (identities === undefined || app === undefined || participant === undefined)
          throw new Error('a part is missing');
        return [
          { ...plan, components: [identities, { ...app, artifact: participant.artifact }, participant] },
          options,
        ];
      },
    ],
    [
      'a config that now points to another database',
      'PlanOutdated',
      async (plan, options) => [plan, { ...options, source: () => ({ url: fixture.network.server.url('elsewhere') }) }],
    ],
    ['to run without a decryption key', 'IdentityNeeded', async (plan, { decrypt: _, ...rest }) => [plan, rest]],
    [
      'the wrong decryption key',
      'WrongIdentity',
      async (plan, options) => [
        plan,
        { ...options, decrypt: createAgeDecryption((await generateAgeIdentity()).identity) },
      ],
    ],
  ])('restore apply refuses %s', async (_, name, change) => {
    const { plan, options } = await fixture.target(`refused_${Math.trunc(Math.random() * 1e9)}`);
    await expect(restorePlannedDatabases(...(await change(plan, options)))).rejects.toMatchObject({ name });
  });

  test('restore apply refuses databases that are in use, before anything is restored', async () => {
    const { plan, options } = await fixture.target('used');
    const client = await connectPostgres(`${fixture.network.server.url('used_participant')}?application_name=canton`);
    await expect(restorePlannedDatabases(plan, options)).rejects.toMatchObject({
      name: 'TargetInUse',
      kind: 'refused',
      message: expect.stringMatching(
        /^database used_participant is in use by canton \(user postgres, from 127.0.0.1, since \S+Z\)$/,
      ),
    });
    await client.end();
    expect(await fixture.databases('used')).toEqual(['used_app', 'used_participant']);
  });

  test('restore apply renames nothing if a client connects meanwhile', async () => {
    const { plan, options } = await fixture.target('late');
    let client: ReturnType<typeof connectPostgres> | undefined;
    const onStep = ({ kind }: RestoreStep) => {
      if (kind === 'restoring') client ??= connectPostgres(fixture.network.server.url('late_app'));
    };
    await expect(restorePlannedDatabases(plan, { ...options, onStep })).rejects.toMatchObject({ name: 'TargetInUse' });
    await (await client)?.end();
    expect(await fixture.databases('late_app')).toEqual(['late_app', 'late_app_validator-1-1']);
    expect(await restorePlannedDatabases(plan, options)).toHaveLength(2);
  });

  test('a restore replaces nothing if a client wrote to the target database meanwhile', async () => {
    const { plan, options } = await fixture.target('crept');
    await sql('crept_app', 'CREATE TABLE orders (id int)');
    let writing: Promise<void> | undefined;
    const onStep = ({ kind }: RestoreStep) => {
      if (kind === 'restoring') writing ??= sql('crept_app', 'INSERT INTO orders VALUES (1), (2)');
    };
    await expect(restorePlannedDatabases(plan, { ...options, onStep })).rejects.toMatchObject({
      name: 'TargetInUse',
      kind: 'refused',
      message: expect.stringMatching(
        /^database crept_app is in use by a program (without a name|that has changed 2 rows)/,
      ),
    });
    await writing;
    expect(await fixture.databases('crept_app')).toEqual(['crept_app', 'crept_app_validator-1-1']);
    // The node is stopped now, and what was restored is still there.
    const steps: RestoreStep[] = [];
    await restorePlannedDatabases(plan, { ...options, onStep: (step) => void steps.push(step) });
    expect(steps.map(({ kind }) => kind)).toContain('found-checked');
  });

  test('restore apply never touches a database that it did not create', async () => {
    const { plan, options } = await fixture.target('foreign');
    const admin = await connectPostgres(fixture.network.server.url('postgres'));
    await admin.query('CREATE DATABASE "foreign_app_validator-1-1"');
    const theirs = await connectPostgres(fixture.network.server.url('foreign_app_validator-1-1'));
    await theirs.query('CREATE TABLE theirs (id int)');
    await theirs.end();
    // What an attempt leaves that was killed between making it and marking it.
    await admin.query('CREATE DATABASE "foreign_participant_validator-1-1"');
    expect(await restorePlannedDatabases(plan, options)).toHaveLength(2);
    expect(await rowsIn('foreign_app_validator-1-1')).toBe(1);
    expect(await fixture.databases('foreign')).toHaveLength(5);
    await admin.end();
  });

  test('a restore plan is refused as outdated if a new backup was taken after the plan was made', async () => {
    const { plan, options } = await fixture.target('older');
    await fixture.backup('second');
    await expect(restorePlannedDatabases(plan, options)).rejects.toMatchObject({
      name: 'PlanOutdated',
      kind: 'refused',
      message: expect.stringContaining('backup validator-1/2 was taken after it'),
    });
    const head = join(fixture.folder, 'vault/sets/validator-1/manifests/00000002.json');
    await chmod(head, 0o600);
    await truncate(head, 100);
    // A plan made now passes over the damaged set, and so must its execution.
    expect(await restorePlannedDatabases(plan, options)).toHaveLength(2);
  });
});
