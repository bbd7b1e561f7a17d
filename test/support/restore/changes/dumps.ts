import { randomUUID } from 'node:crypto';
import { chmodSync, renameSync } from 'node:fs';
import { afterAll } from '@jest/globals';
import type { ThrowawayOptions, ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { startTestPostgres } from '../../postgres/test-server.ts';
import { getPostgresBin, MAJORS } from '../../postgres-versions.ts';
import { connectPostgres } from '../../sets/demo-network.ts';
import { queryValue } from '../../sets/volume-databases.ts';
import { ParticipantSite } from './participant.ts';
import type { Change, Changes } from './sweep.ts';

const SETTINGS = {
  wal_level: 'logical',
  max_wal_senders: '2',
  max_prepared_transactions: '2',
  allow_in_place_tablespaces: 'on',
};

/** A participant that is dumped. Its user is no superuser, and owns its database. */
class DumpSite extends ParticipantSite {
  /** Of its user and its database at first. In SQL, `$name` stands for it. */
  readonly name = `n${randomUUID().slice(0, 8)}`;
  /** Another program's connection. */
  session: { end(): Promise<void> } | undefined;
  #server!: ThrowawayPostgres;

  static async create(server: ThrowawayPostgres): Promise<DumpSite> {
    const site = new DumpSite();
    // A server admits one restore for each name of a node.
    site.settings.name = site.name;
    site.resources.defer(() => site.session?.end());
    await site.#createDatabase(server);
    await site.install();
    return site;
  }

  protected describeStorage(): object {
    return {};
  }

  /** Runs statements as the superuser, in the database `postgres`. */
  async administer(...statements: readonly string[]): Promise<void> {
    for (const sql of statements) await queryValue(this.#server.url('postgres'), sql.replaceAll('$name', this.name));
  }

  /** The same in the node's database. */
  async administerDatabase(...statements: readonly string[]): Promise<void> {
    for (const sql of statements) await queryValue(this.#server.url(this.name), sql.replaceAll('$name', this.name));
  }

  async connectAsSuperuser(database: string): Promise<void> {
    this.session = await connectPostgres(this.#server.url(database));
  }

  async rotatePassword(user = this.name): Promise<void> {
    Object.assign(this.url, { username: user, password: randomUUID() });
    await this.administer(`ALTER ROLE ${user} PASSWORD '${this.url.password}'`);
  }

  /** The node gets an empty database on a server of its own. */
  async moveToNewServer(options: ThrowawayOptions = {}): Promise<void> {
    await this.stopNode();
    await this.#createDatabase(this.resources.adopt(await startTestPostgres(options), (server) => server.stop()));
  }

  async #createDatabase(server: ThrowawayPostgres): Promise<void> {
    this.#server = server;
    this.url = new URL(server.url(this.name));
    await this.administer('CREATE ROLE $name LOGIN CREATEDB', 'CREATE DATABASE $name OWNER $name');
    await this.rotatePassword();
  }
}

/** Returns a function that creates sites. They share one server, which ends after the file's tests. */
export function shareDumpServer(): () => Promise<DumpSite> {
  let server: Promise<ThrowawayPostgres> | undefined;
  afterAll(async () => (await server)?.stop());

  return async () => DumpSite.create(await (server ??= startTestPostgres({ settings: SETTINGS })));
}

const administer =
  (...statements: readonly string[]) =>
  (site: DumpSite) =>
    site.administer(...statements);

const administerDatabase =
  (...statements: readonly string[]) =>
  (site: DumpSite) =>
    site.administerDatabase(...statements);

const DROP = 'DROP DATABASE $name WITH (FORCE)';

/** A statement, and the one that reverts it if the dry run names the cause. */
const alter = (statement: string, cause: RegExp, revert: string): Change<DumpSite> => ({
  make: administer(statement),
  remedy: { cause, follow: administer(revert) },
});

const move = (site: DumpSite, from: string, to: string) => renameSync(site.at(from), site.at(to));

const DATABASE_CHANGES: Changes<DumpSite> = {
  'nothing has changed': { make: () => {} },
  'the database was dropped': { make: administer(DROP) },
  'the database was set up again empty': { make: administer(DROP, 'CREATE DATABASE $name OWNER $name') },
  'the tables were dropped': { make: (site) => site.query('DROP OWNED BY CURRENT_USER') },
  'the schema was migrated': {
    make: (site) => site.query('ALTER TABLE ledger ADD note text; CREATE VIEW notes AS SELECT note FROM ledger'),
  },
  'the database was renamed': {
    async make(site) {
      await site.stopNode();
      await site.administer('ALTER DATABASE $name RENAME TO $name_new');
      site.url.pathname += '_new';
    },
  },
  'the database was given another owner': {
    make: administer(
      'CREATE ROLE $name_dba',
      'ALTER DATABASE $name OWNER TO $name_dba',
      'GRANT ALL ON DATABASE $name TO $name',
    ),
    remedy: { cause: /GRANT "\w+_dba" TO/, follow: administer('GRANT $name_dba TO $name') },
  },
  'the database was made read-only': alter(
    'ALTER DATABASE $name SET default_transaction_read_only = on',
    /read.only/,
    'ALTER DATABASE $name RESET default_transaction_read_only',
  ),
  'the database was read-only during the backup, and is lost': {
    async make(site) {
      site.rightRows = [await site.commit()];
      await site.administer('ALTER DATABASE $name SET default_transaction_read_only = on');
      await site.run(['backup', '--slot', 'frozen']);
      await site.administer(DROP);
    },
  },
  'the database was closed to connections': alter(
    'ALTER DATABASE $name ALLOW_CONNECTIONS false',
    /accepting connections|ALLOW_CONNECTIONS/,
    'ALTER DATABASE $name ALLOW_CONNECTIONS true',
  ),
  'the database was given a connection limit of 0': alter(
    'ALTER DATABASE $name CONNECTION LIMIT 0',
    /too many connections|connection limit/i,
    'ALTER DATABASE $name CONNECTION LIMIT -1',
  ),
  'a database with its own search path was dropped': {
    before: administerDatabase('ALTER SCHEMA public RENAME TO canton', 'ALTER DATABASE $name SET search_path = canton'),
    make: administer(DROP),
  },
  'a database with an extension that needs a superuser was dropped': {
    before: administerDatabase('CREATE EXTENSION pg_stat_statements'),
    make: administer(DROP),
    remedy: { cause: /superuser/, follow: administer('ALTER ROLE $name SUPERUSER') },
  },
  'a tablespace was dropped': {
    before: administerDatabase(
      "CREATE TABLESPACE $name OWNER $name LOCATION ''",
      'ALTER TABLE ledger SET TABLESPACE $name',
    ),
    make: administerDatabase('ALTER TABLE ledger SET TABLESPACE pg_default', 'DROP TABLESPACE $name'),
    remedy: { cause: /tablespace/, follow: administer("CREATE TABLESPACE $name OWNER $name LOCATION ''") },
  },
};

const USER_CHANGES: Changes<DumpSite> = {
  'the password was rotated': { make: (site) => site.rotatePassword() },
  'the password was rotated, but not in the config': {
    make(site) {
      site.configuredUrl = site.url.href;
      return site.rotatePassword();
    },
    remedy: { cause: /password/, follow: (site) => (site.configuredUrl = undefined) },
  },
  'the node was given another user': {
    async make(site) {
      await site.stopNode();
      await site.administer('CREATE ROLE $name_new LOGIN CREATEDB');
      await site.administerDatabase('REASSIGN OWNED BY $name TO $name_new', 'DROP ROLE $name');
      await site.rotatePassword(`${site.name}_new`);
    },
    remedy: { cause: /the role \w+ is missing/, follow: administer('CREATE ROLE $name ROLE $name_new') },
  },
  'the user was made read-only': alter(
    'ALTER ROLE $name SET default_transaction_read_only = on',
    /read.only/,
    'ALTER ROLE $name RESET default_transaction_read_only',
  ),
  'the user may no longer create databases': alter(
    'ALTER ROLE $name NOCREATEDB',
    /CREATEDB/,
    'ALTER ROLE $name CREATEDB',
  ),
  'the user was limited to three connections': alter(
    'ALTER ROLE $name CONNECTION LIMIT 3',
    /too many connections|connection limit/i,
    'ALTER ROLE $name CONNECTION LIMIT -1',
  ),
  'the user was given a statement timeout that is shorter than the restore': {
    before: (site) =>
      site.query(`CREATE FUNCTION is_valid() RETURNS bool LANGUAGE sql AS 'SELECT pg_sleep(1.5) IS NOT NULL';
        CREATE TABLE slow AS SELECT 1 AS id; ALTER TABLE slow ADD CHECK (is_valid())`),
    ...alter("ALTER ROLE $name SET statement_timeout = '1s'", /statement.timeout/, 'ALTER ROLE $name RESET ALL'),
  },
  'a role with grants in the backup was dropped': {
    before: administerDatabase('CREATE ROLE $name_reader', 'GRANT SELECT ON ledger TO $name_reader'),
    make: administerDatabase('DROP OWNED BY $name_reader', 'DROP ROLE $name_reader'),
    remedy: { cause: /_reader/, follow: administer('CREATE ROLE $name_reader') },
  },
};

const SERVER_CHANGES: Changes<DumpSite> = {
  'a monitor has connected to the database': {
    make: (site) => site.connectAsSuperuser(site.name),
    remedy: { cause: /connect|session/, follow: (site) => site.session?.end() },
  },
  'a logical replication slot was created': {
    make: administerDatabase("SELECT pg_create_logical_replication_slot('$name', 'pgoutput')"),
    remedy: { cause: /slot/, follow: administerDatabase("SELECT pg_drop_replication_slot('$name')") },
  },
  'a prepared transaction was left behind': {
    make: administerDatabase("BEGIN; CREATE TABLE pending (); PREPARE TRANSACTION '$name'"),
    remedy: { cause: /prepared/i, follow: administerDatabase("ROLLBACK PREPARED '$name'") },
  },
  'the node has moved to an empty server': { make: (site) => site.moveToNewServer() },
  'the node has moved to a server of the newest version': {
    make: (site) => site.moveToNewServer({ tools: getPostgresBin(Math.max(...MAJORS)) }),
  },
  'the new server closes the database `postgres` to the user': {
    async make(site) {
      await site.moveToNewServer();
      await site.administer('REVOKE CONNECT ON DATABASE postgres FROM PUBLIC');
    },
    remedy: { cause: /CONNECT|permission denied/, follow: administer('GRANT CONNECT ON DATABASE postgres TO $name') },
  },
  'somebody is connected to the new server’s `template1`': {
    async make(site) {
      await site.moveToNewServer();
      await site.connectAsSuperuser('template1');
    },
    remedy: { cause: /template1/, follow: (site) => site.session?.end() },
  },
};

const MACHINE_CHANGES: Changes<DumpSite> = {
  'the node was renamed': { make: (site) => (site.settings.name = 'treasury') },
  'the start command was changed': {
    make(site) {
      move(site, 'node/start', 'node/up');
      site.commands.start = './up';
    },
  },
  'the start script was renamed, but not in the config': {
    make: (site) => move(site, 'node/start', 'node/up'),
    remedy: { cause: /\.\/start/, follow: (site) => (site.commands.start = './up') },
  },
  'the start script is no longer executable': {
    make: (site) => chmodSync(site.at('node/start'), 0o644),
    remedy: { cause: /\.\/start/, follow: (site) => chmodSync(site.at('node/start'), 0o755) },
  },
  'the folder of the commands was moved, but not in the config': {
    make(site) {
      move(site, 'node', 'moved');
      site.nodeFolder = 'moved';
    },
    remedy: { cause: /\/node\b|\bdir\b/, follow: (site) => (site.commands.dir = 'moved') },
  },
  'the vault was moved': {
    make(site) {
      move(site, 'vault', 'moved');
      site.settings.vault = 'moved';
    },
  },
  'the signing key was moved, but not in the config': {
    make: (site) => move(site, 'signing-key.pem', 'moved.pem'),
    remedy: { cause: /signing-key\.pem/, follow: (site) => (site.settings.signingKey = 'moved.pem') },
  },
  'the signing key was replaced': {
    async make(site) {
      await generateSigningKeyFile(site.at('new.pem'));
      site.settings.signingKey = 'new.pem';
    },
    remedy: { cause: /sign/, follow: (site) => (site.settings.signingKey = 'signing-key.pem') },
  },
};

export const DUMP_CHANGES = { ...DATABASE_CHANGES, ...USER_CHANGES, ...SERVER_CHANGES, ...MACHINE_CHANGES };
