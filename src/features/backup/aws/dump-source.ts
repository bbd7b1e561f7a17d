import { randomUUID } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { readSecretValue } from '#aws/secrets/read-secret.ts';
import { openSnapshotRestorer } from '#aws/snapshots/open.ts';
import { type DumpSource, TASK_STANDBY_REMEDY } from '#core/aws/dump-task.ts';
import type { ProbedDatabase } from '#core/aws/probe.ts';
import { StandbyUnusable } from '#core/replication/dump-standby.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { buildDatabaseUrl } from '#io/postgres/rds-url.ts';
import type { Environment } from '../../shared/context.ts';
import { type LoginPorts, resolveLogin } from '../../shared/logins/database-login.ts';
import { resolveStandbyConnection } from '../../shared/logins/standby-login.ts';
import type { DumpStandby } from '../capture/standby-dumps.ts';

/** The database of a dump task. Rejects with `SecretUnavailable`, and for an archive with `DatabaseUnavailable`. */
export async function resolveDumpSource(dump: DumpSource, env: Environment): Promise<PostgresSource> {
  const { url = '', urlSecretArn, rds, password, verifyTls } = dump;
  const ports: LoginPorts = {
    secrets: { env, readFile: (path) => readFile(path, 'utf8'), secretsManager: readSecretValue },
    getCommandContext: () => ({ cwd: tmpdir(), env }),
  };
  const login =
    rds === undefined
      ? { url: urlSecretArn === undefined ? url : { secretsManager: urlSecretArn }, password }
      : { url: await locateInRds(rds), password: rds.rdsIam && { rdsIam: rds.rdsIam } };
  const source = await resolveLogin(login, ports);
  if (verifyTls === undefined) return source;
  const sslRootCert = join(tmpdir(), `root-${randomUUID()}.pem`);
  const trusted =
    verifyTls === true ? await readKnownAuthorities(env) : await readSecretValue(verifyTls.secretsManager);
  await writeFile(sslRootCert, trusted);
  // Anybody can get a certificate from these authorities, so only the name identifies the server.
  const verified = verifyTls === true ? source.url.replace(/(?<=[?&]sslmode=)verify-ca/, 'verify-full') : source.url;
  return { ...source, url: verified, sslRootCert };
}

/** The task's `dumpFrom`, if it has one. `primary` is the result of `resolveDumpSource`. */
export function findTaskStandby(dump: DumpSource, primary: PostgresSource, env: Environment): DumpStandby | undefined {
  if (dump.standby === undefined) return undefined;

  const { url, urlSecretArn, password: own, required } = dump.standby;
  const hasAddress = (url ?? urlSecretArn) !== undefined;
  const resolveWith = (password: DumpSource['password']) =>
    resolveDumpSource({ url, urlSecretArn, password, verifyTls: dump.verifyTls }, env);

  return {
    isRequired: required === true,
    obstacle: hasAddress
      ? undefined
      : new StandbyUnusable('the standby has settings that a dump task cannot use', TASK_STANDBY_REMEDY),
    resolve: () => resolveStandbyConnection(primary, { own, ofPrimary: dump.password }, resolveWith),
  };
}

/** RDS gives the host, because a recovery replaces the database, and a secret that RDS manages names none. */
async function locateInRds(database: ProbedDatabase): Promise<string> {
  const found = await openSnapshotRestorer().find({ beside: database.id, snapshot: database });
  if (found?.endpoint !== undefined) return buildDatabaseUrl(database, found.endpoint, readSecretValue);
  throw new DatabaseUnavailable(
    `RDS has no endpoint for the ${database.kind} ${database.id}: it is ${found?.status ?? 'not listed'}`,
    'Check its name and status in RDS. If it is lost, recover the node.',
  );
}

/** Those of RDS, which the image has, and the public ones. */
async function readKnownAuthorities({ RDS_CA_FILE }: Environment): Promise<string> {
  const rds = RDS_CA_FILE === undefined ? [] : [await readFile(RDS_CA_FILE, 'utf8')];
  return [...rds, ...rootCertificates].join('\n');
}
