import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { createDatabaseHost, type DatabaseHost, type HostedServer } from '../../postgres/database-host.ts';
import { ParticipantSite, SMALL_SERVER } from './participant.ts';
import { assertSucceeded, type Change, type Changes } from './sweep.ts';

/** Restore points are whole seconds, and so is the time in a server's identifier. */
const waitForNextSecond = () => sleep(1100);

/** A participant on a server of its own, whose backups and log pgBackRest keeps. */
export class BackrestSite extends ParticipantSite {
  /** The data folder, as the configs of Ledgerhold and pgBackRest name it. */
  data = '';
  #host!: DatabaseHost;
  #server!: HostedServer;

  static async create(): Promise<BackrestSite> {
    const site = new BackrestSite();
    site.#host = site.resources.use(await createDatabaseHost());
    site.resources.defer(() => site.crash());
    site.#server = await site.#host.addServer('main', { archives: true });
    site.data = site.#server.data;
    Object.assign(site.env, site.#host.env);

    site.url = new URL(site.#server.url('participant'));
    await site.administer(...SMALL_SERVER);
    await site.install();
    return site;
  }

  protected describeStorage(): object {
    const { url: _, ...source } = this.#host.toPgBackRestSource({ ...this.#server, data: this.data }, '') as {
      url: string;
    };
    return source;
  }

  /** Runs a script as PostgreSQL's user, in the folder of `pgbackrest.conf`. It has the data folder in `$PGDATA`. */
  async shell(script: string): Promise<void> {
    await this.#host.shell(`export PGDATA=${this.data}; ${script}`);
  }

  async administer(...statements: readonly string[]): Promise<void> {
    for (const sql of statements) await this.#server.sql('postgres', sql);
  }

  /** Commits rows that a recovery must bring back, and archives them. */
  override async commitAfterBackup(): Promise<void> {
    await waitForNextSecond();
    this.rightRows = [await this.commit()];
    await this.archive();
  }

  archive(): Promise<void> {
    return this.shell('pgbackrest --stanza=main check');
  }

  /** Runs a script while PostgreSQL is stopped. */
  async restart(script = 'true'): Promise<void> {
    await this.stopNode();
    await this.shell(`pg_ctl stop; ${script}; pg_ctl start -t 600 -l main.log`);
  }

  crash(): Promise<void> {
    return this.shell('pg_ctl stop -m immediate || true');
  }

  async loseData(): Promise<void> {
    await this.crash();
    await this.shell('rm -r $PGDATA');
  }

  /** An empty server with the same address and settings. */
  async setUpAgain(): Promise<void> {
    await this.shell('cp $PGDATA/postgresql.conf kept.conf');
    await this.loseData();
    await this.shell(`initdb -N -A trust -U postgres -E UTF8 --no-locale --wal-segsize=1
      cp kept.conf $PGDATA/postgresql.conf; pg_ctl start -t 600 -l main.log`);
    await this.administer('CREATE DATABASE participant');
  }
}

/** After the change, the node commits more rows, and then its data folder is lost. */
const beforeLoss = (change: (site: BackrestSite) => unknown): Change<BackrestSite> => ({
  async make(site) {
    await change(site);
    await site.commitAfterBackup();
    await site.loseData();
  },
});

/** The script runs once the data folder is lost. */
const afterLoss = (script: string, cause: RegExp, revert: string): Change<BackrestSite> => ({
  async make(site) {
    await site.loseData();
    await site.shell(script);
  },
  remedy: { cause, follow: (site) => site.shell(revert) },
});

/** A mistake that the log repeats. The node may come back as at the backup, or as just before the mistake. */
const mistake = (sql: string): Change<BackrestSite> => ({
  async make(site) {
    site.rightRows.push(50);
    await site.stopNode();
    await waitForNextSecond();
    await site.query(sql);
    await site.archive();
  },
});

export const BACKREST_CHANGES: Changes<BackrestSite> = {
  'nothing has changed': { make: () => {} },
  'the data folder was lost': { make: (site) => site.loseData() },
  'the server was set up again empty': { make: (site) => site.setUpAgain() },
  'the server was set up again empty, and has taken over the stanza': {
    async make(site) {
      await site.setUpAgain();
      await site.shell('pgbackrest --stanza=main stanza-upgrade');
      await site.archive();
    },
  },
  'the tables were dropped': mistake('DROP SCHEMA public CASCADE'),
  'older data was loaded into the database': mistake('DELETE FROM ledger; UPDATE lapi_parameters SET ledger_end = 1'),
  'the node was renamed': beforeLoss((site) => (site.settings.name = 'treasury')),
  'the database was renamed': beforeLoss(async (site) => {
    await site.stopNode();
    await site.administer('ALTER DATABASE participant RENAME TO renamed');
    site.url.pathname = 'renamed';
  }),
  'the node was given another user, who needs a password': beforeLoss(async (site) => {
    Object.assign(site.url, { username: 'canton', password: randomUUID() });
    await site.administer(`CREATE ROLE canton LOGIN SUPERUSER PASSWORD '${site.url.password}'`);
    await site.shell("sed -i '1i host all canton 127.0.0.1/32 scram-sha-256' $PGDATA/pg_hba.conf; pg_ctl reload");
  }),
  'the database was made read-only': {
    async make(site) {
      await site.administer('ALTER DATABASE participant SET default_transaction_read_only = on');
      await site.archive();
    },
    remedy: {
      cause: /read.only/,
      async follow(site) {
        await site.administer('ALTER DATABASE participant RESET default_transaction_read_only');
        await site.archive();
      },
    },
  },
  'the connection limit was raised': beforeLoss((site) =>
    site.restart('echo max_connections = 350 >> $PGDATA/postgresql.conf'),
  ),
  'the server was given another port': {
    async make(site) {
      const [port] = await reserveFreePorts(1);
      await site.restart(`echo port = ${port} >> $PGDATA/postgresql.conf
        sed -i 's/^pg1-port=.*/pg1-port=${port}/' pgbackrest.conf`);
      site.url.port = String(port);
      await site.commitAfterBackup();
    },
  },
  'the data folder was moved': beforeLoss(async (site) => {
    const moved = `${site.data}-moved`;
    await site.restart(
      `mv $PGDATA ${moved}; PGDATA=${moved}; sed -i "s#^pg1-path=.*#pg1-path=$PGDATA#" pgbackrest.conf`,
    );
    site.data = moved;
  }),
  'the log was moved to another disk': beforeLoss((site) =>
    site.restart('mv $PGDATA/pg_wal wal; ln -s $PWD/wal $PGDATA/pg_wal'),
  ),
  'a tablespace was added': beforeLoss(async (site) => {
    await site.shell('mkdir $PGDATA-space');
    await site.administer(`CREATE TABLESPACE space LOCATION '${site.data}-space'`);
    await site.query('ALTER TABLE ledger SET TABLESPACE space');
  }),
  'a promotion has begun a new timeline': beforeLoss(async (site) => {
    await site.restart('touch $PGDATA/standby.signal');
    await site.shell('pg_ctl promote -t 600');
  }),
  'the repository was moved': beforeLoss((site) =>
    site.shell("mv repo1 moved; sed -i '/^repo1-path/s/repo1$/moved/' pgbackrest.conf"),
  ),
  'the compression was changed': beforeLoss((site) => site.shell("sed -i 's/=lz4/=gz/' pgbackrest.conf")),
  'pgBackRest has expired the base backup for a newer one': beforeLoss((site) =>
    site.shell('pgbackrest --stanza=main --type=full --repo1-retention-full=1 backup'),
  ),
  'a second backup was taken': beforeLoss(async (site) => assertSucceeded(await site.run(['backup']))),
  'the stanza was stopped': afterLoss(
    'pgbackrest --stanza=main stop',
    /stop file|pgbackrest.* start/,
    'pgbackrest --stanza=main start',
  ),
  'the repository was made read-only': afterLoss('chmod -R a-w repo1', /read.only|writ/, 'chmod -R u+w repo1'),
  'the folder above the data was made read-only': afterLoss(
    'chmod a-w claims/main',
    /claims\/main/,
    'chmod u+w claims/main',
  ),
};
