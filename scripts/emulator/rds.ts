import { randomUUID } from 'node:crypto';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CreateDBInstanceCommand, type RDSClient } from '@aws-sdk/client-rds';
import { Client } from 'pg';
import { listToolFolders } from '#io/postgres/tool-folder.ts';
import type { Emulator } from './emulator.ts';

const PROGRAMS = ['initdb', 'postgres', 'pg_ctl', 'psql', 'pg_basebackup'];
/** The first version with all settings that `rds_server.py` uses. */
const MIN_MAJOR = 14;
const ROUTES = 'rds-routes.json';

/** The folder of the programs that the emulator's RDS needs. Undefined if PostgreSQL is not installed. */
export async function findPostgres(): Promise<string | undefined> {
  const folders = await listToolFolders(PROGRAMS, undefined, process.env);
  return folders.find(({ major }) => major >= MIN_MAJOR)?.folder;
}

/** Puts a Node process outside the VPC. With `EMULATOR_SECURITY_GROUPS` too, it is inside, and has those groups. */
export const getNetworkEnvironment = (home: string): Record<string, string> => ({
  EMULATOR_ROUTES: join(home, ROUTES),
  NODE_OPTIONS: `--import=${new URL('./vpc-preload.mjs', import.meta.url).href}`,
});

interface RdsTiming {
  /** The least duration of a state such as `creating` or `renaming`. */
  readonly stateSeconds?: number;
  /** How far `LatestRestorableTime` is behind. It never goes back, so a large value halts it. */
  readonly logLagSeconds?: number;
  /** How long a restored instance with automated backups is `backing-up`. */
  readonly firstBackupSeconds?: number;
  /** Whether it takes a name or a password meanwhile, which AWS does not document. */
  readonly modifiesDuringBackup?: boolean;
}

/** Applies at once, also to what is in progress. A value that is left out returns to its default. */
export async function setRdsTiming(
  { home }: Pick<Emulator, 'home'>,
  { stateSeconds = 0.5, logLagSeconds = 5, firstBackupSeconds = 2, modifiesDuringBackup = false }: RdsTiming = {},
): Promise<void> {
  const file = join(home, 'rds-timing.json');
  await writeFile(
    `${file}.new`,
    JSON.stringify({ stateSeconds, logLagSeconds, firstBackupSeconds, modifiesDuringBackup }),
  );
  await rename(`${file}.new`, file);
}

/** The port on loopback of the instance that has this endpoint now. Undefined if none has it. */
export async function resolveEndpoint({ home }: Pick<Emulator, 'home'>, host: string): Promise<number | undefined> {
  const routes: Record<string, { loopbackPort: number }> = JSON.parse(await readFile(join(home, ROUTES), 'utf8'));
  return routes[host]?.loopbackPort;
}

/** Connects to an instance's endpoint as a node inside the VPC does. */
export async function connectInsideVpc(
  { home }: Pick<Emulator, 'home'>,
  { host, ...login }: Readonly<Record<'host' | 'user' | 'password' | 'database', string>>,
): Promise<Client> {
  const port = await resolveEndpoint({ home }, host);
  if (port === undefined) throw new Error(`no instance has the endpoint ${host}`);
  const ssl = { ca: await readFile(join(home, 'ca-cert.pem')), servername: host };
  // If an idle connection breaks, the next query reports it.
  const client = new Client({ ...login, host: '127.0.0.1', port, ssl }).on('error', () => {});
  await client.connect();
  return client;
}

export const createDatabase = (rds: RDSClient, DBInstanceIdentifier: string) =>
  rds.send(
    new CreateDBInstanceCommand({
      DBInstanceIdentifier,
      DBInstanceClass: 'db.t4g.micro',
      AllocatedStorage: 20,
      StorageEncrypted: true,
      Engine: 'postgres',
      MasterUsername: 'canton',
      MasterUserPassword: randomUUID(),
    }),
  );
