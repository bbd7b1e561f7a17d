import { describe, expect, test } from '@jest/globals';
import type { TocEntry } from '#io/postgres/dumps/archive-toc.ts';
import { predictOmissions } from '#io/postgres/restores/expected.ts';
import { listManualRestoreSteps } from '#io/postgres/restores/preflight.ts';
import type { ServerFacts } from '#io/postgres/servers/facts.ts';

const nowhere = { start: 0, end: 0 };
const entry = (id: number, kind: string, tag: string, rest: Partial<TocEntry> = {}): TocEntry => ({
  id,
  kind,
  tag,
  hasData: false,
  section: 'before',
  schema: '',
  sql: `CREATE ${kind} ${tag};\n`,
  drop: '',
  copy: '',
  tablespace: null,
  accessMethod: null,
  owner: 'node',
  needs: [],
  file: null,
  ...rest,
  at: nowhere,
});

const facts = (superuser: boolean, roles = ['node', 'postgres']): ServerFacts => ({
  version: 15,
  user: superuser ? 'postgres' : 'node',
  superuser,
  mayCreateDatabases: true,
  icu: false,
  mayCreateRoles: false,
  settings: new Set(['search_path', 'datestyle']),
  roles: new Map(roles.map((role) => [role, { superuser: role === 'postgres', within: superuser || role === 'node' }])),
  tablespaces: new Map([['fast', false]]),
  extensions: new Map([
    ['postgis', { superuserOnly: true }],
    ['pgcrypto', { superuserOnly: false }],
  ]),
});
const none = { database: undefined, name: 'app', owner: undefined };

describe('what a restore will leave out', () => {
  const entries = [
    entry(1, 'EXTENSION', 'pgcrypto'),
    entry(2, 'EXTENSION', 'postgis'),
    entry(3, 'EXTENSION', 'timescaledb'),
    entry(4, 'VIEW', 'map', { needs: [2] }),
    entry(5, 'COMMENT', 'VIEW map', { needs: [4], section: 'none' }),
    entry(6, 'PUBLICATION', 'some', { sql: 'CREATE PUBLICATION some FOR TABLE a;' }),
    entry(7, 'PUBLICATION', 'all', { sql: 'CREATE PUBLICATION "all" FOR ALL TABLES;' }),
  ];

  test('a restore omits superuser-only objects, missing extensions, and what depends on them', () => {
    const { leftOut, missing } = predictOmissions(entries, none, facts(false));
    expect(leftOut.map(({ what, why }) => `${what}: ${why}`)).toEqual([
      'EXTENSION postgis: only a superuser may create it',
      'EXTENSION timescaledb: it is not installed on this server',
      'VIEW map: it needs EXTENSION postgis',
      'PUBLICATION all: only a superuser may create it',
    ]);
    expect(missing).toEqual([]);
    expect(predictOmissions(entries, none, facts(true)).leftOut.map(({ what }) => what)).toEqual([
      'EXTENSION timescaledb',
    ]);
  });

  test('a restore fails, naming the first cause, if it cannot create an object that table rows need', () => {
    const table = entry(8, 'TABLE', 'places', { needs: [2] });
    const rows = entry(9, 'TABLE DATA', 'places', { needs: [8], section: 'rows', hasData: true });
    const { missing } = predictOmissions([...entries, table, rows], none, facts(false));
    expect(missing).toMatchObject([{ what: 'TABLE DATA places', make: 'CREATE EXTENSION postgis;' }]);
  });

  test('a restore lists missing database roles in advance, including object owners if run by a superuser', () => {
    const all = [
      entry(1, 'TABLE', 'a', { owner: 'absent' }),
      entry(2, 'ACL', 'TABLE a', { section: 'none', sql: 'GRANT SELECT ON TABLE a TO "the auditor";\n', needs: [1] }),
    ];
    const { missing, leftOut } = predictOmissions(all, none, facts(true));
    expect(missing.map(({ make }) => make)).toEqual(['CREATE ROLE "absent" LOGIN;']);
    expect(leftOut.map(({ make }) => make)).toEqual(['CREATE ROLE "the auditor" LOGIN;']);
    expect(predictOmissions(all, none, facts(false)).missing).toEqual([]);
  });

  test('a restore never suggests granting the built-in role pg_database_owner, which cannot be granted', () => {
    const grant = { owner: 'pg_database_owner', sql: 'GRANT USAGE ON SCHEMA public TO postgres;\n' };
    const roles = ['node', 'postgres', 'pg_database_owner'];
    const lines = predictOmissions([entry(1, 'ACL', 'SCHEMA public', grant)], none, facts(false, roles));
    expect(lines).toEqual({ leftOut: [], missing: [] });
  });

  test('a restore prints the SQL to create the objects that it skips, missing roles first', () => {
    const policy = 'CREATE POLICY few ON public.a FOR SELECT TO node, "the auditor" USING ((id < 5));';
    const aside = { schema: 'public', needs: [2], section: 'none' } as const;
    const all = [
      entry(1, 'EXTENSION', 'postgis'),
      entry(2, 'VIEW', 'map', { schema: 'public', needs: [1] }),
      entry(3, 'ACL', 'VIEW map', { ...aside, sql: 'GRANT SELECT ON map TO postgres;\n' }),
      entry(4, 'COMMENT', 'VIEW map', { ...aside, sql: "COMMENT ON VIEW map IS 'x';\n" }),
      entry(5, 'POLICY', 'a few', { schema: 'public', section: 'after', sql: policy }),
    ];
    expect(predictOmissions(all, none, facts(false)).leftOut.map(({ make }) => make)).toEqual([
      'CREATE ROLE "the auditor" LOGIN;',
      'CREATE EXTENSION postgis;',
      `CREATE VIEW map;
ALTER TABLE "public"."map" OWNER TO "node";
GRANT SELECT ON map TO postgres;
COMMENT ON VIEW map IS 'x';`,
      policy,
    ]);
  });

  test('a restore lists in advance the settings and default privileges that its database user cannot restore', () => {
    const statements = [
      'ALTER DATABASE old SET "DateStyle" TO \'ISO\';',
      "ALTER DATABASE old SET log_statement TO 'ddl';",
      "ALTER ROLE node IN DATABASE old SET search_path TO 'a';",
      "ALTER ROLE postgres IN DATABASE old SET x.y TO 'a';",
    ];
    const database = { owner: 'node', name: 'old', form: new Map(), comment: undefined, statements };
    const defaults = entry(1, 'DEFAULT ACL', 'DEFAULT PRIVILEGES FOR TABLES', { owner: 'postgres', section: 'after' });
    const replaced = { database, name: 'new', owner: 'node' };
    const { leftOut } = predictOmissions([defaults], replaced, facts(false));
    expect(leftOut.map(({ what }) => what)).toEqual([
      'DEFAULT ACL DEFAULT PRIVILEGES FOR TABLES',
      "the database's setting log_statement",
      "the database's setting x.y of postgres",
    ]);
    expect(leftOut[1]?.make).toBe(`ALTER DATABASE "new" SET log_statement TO 'ddl';`);
    expect(predictOmissions([defaults], replaced, facts(true)).leftOut).toEqual([]);
  });

  test('a restore by a non-superuser lists in advance the object owners that it cannot set, with SQL fixes', () => {
    const all = [entry(1, 'TABLE', 'a', { owner: 'ledger' }), entry(2, 'VIEW', 'b', { owner: 'postgres' })];
    const { leftOut } = predictOmissions(all, none, facts(false, ['node', 'ledger', 'postgres']));
    expect(leftOut.map(({ what, make }) => `${what}: ${make}`)).toEqual([
      'the permission to act as ledger: GRANT "ledger" TO "node";',
      'postgres as the owner of one object: ALTER TABLE "b" OWNER TO "postgres";',
    ]);
    const owned = { database: 'CREATE DATABASE app OWNER ledger TEMPLATE template0;' };
    expect(listManualRestoreSteps(owned, facts(false), 'app').map(({ make }) => make)).toEqual([
      'GRANT "ledger" TO "node";',
    ]);
    expect(listManualRestoreSteps(owned, facts(true), 'app')).toEqual([]);
  });
});

describe('what a restore plan predicts from a dump’s metadata', () => {
  const notes = {
    database: `CREATE DATABASE "app" OWNER "node" TEMPLATE template0 ENCODING = 'UTF8' LC_COLLATE = 'C' ICU_LOCALE = 'en-US' TABLESPACE = "fast" LOCALE_PROVIDER = icu;`,
    roles: 'CREATE ROLE auditor;\nCREATE ROLE node LOGIN;',
    superuser: 'CREATE EXTENSION pg_stat_statements;',
  };

  test('a restore plan lists what to run before the restore, and what to create afterwards', () => {
    const lines = listManualRestoreSteps(notes, { ...facts(false), mayCreateDatabases: false }, 'app');
    expect(lines.map(({ when, what }) => `${when}: ${what}`)).toEqual([
      'before: the permission CREATEDB',
      'before: the role auditor',
      "before: the sort order of icu ('en-US')",
      "before: the database's tablespace fast",
      'after: EXTENSION pg_stat_statements',
    ]);
    expect(lines[0]?.make).toBe('ALTER ROLE "node" CREATEDB;');
    expect(lines[3]?.make).toContain('GRANT CREATE ON TABLESPACE "fast" TO "node";');
  });

  test('a restore plan lists the SQL to recreate missing roles and subscriptions', () => {
    const roles = [
      'CREATE ROLE app LOGIN;',
      'CREATE ROLE node LOGIN;',
      'CREATE ROLE postgres;',
      'GRANT node TO app;',
      'GRANT postgres TO node;',
      'ALTER ROLE app SET search_path TO ledger;',
    ];
    const undumped = "CREATE SUBSCRIPTION feed CONNECTION '…' PUBLICATION everything;";
    const lines = listManualRestoreSteps({ roles: roles.join('\n'), undumped }, facts(true), 'app');
    expect(lines.map(({ make }) => make)).toEqual([
      'CREATE ROLE app LOGIN;',
      'GRANT node TO app;',
      'ALTER ROLE app SET search_path TO ledger;',
      undumped,
    ]);
    expect(lines.at(-1)).toMatchObject({ when: 'after', what: 'SUBSCRIPTION feed' });
  });

  test('a restore plan lists all backed-up roles if the target server is unreachable', () => {
    expect(listManualRestoreSteps(notes, undefined, 'app').map(({ what }) => what)).toEqual([
      'the role auditor',
      'the role node',
      'EXTENSION pg_stat_statements',
    ]);
    expect(listManualRestoreSteps({}, undefined, 'app')).toEqual([]);
    expect(listManualRestoreSteps({}, facts(true), 'app')).toEqual([]);
  });
});
