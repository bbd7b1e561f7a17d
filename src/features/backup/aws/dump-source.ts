import { randomUUID } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { readSecretValue } from '../../../aws/read-secret.ts';
import type { DumpSource } from '../../../core/sets/dump-task.ts';
import type { PostgresSource } from '../../../io/postgres/connection.ts';
import type { Environment } from '../../shared/context.ts';
import { resolveLogin } from '../../shared/database-login.ts';

/** The database of a dump task. Rejects with `SecretUnavailable`. */
export async function resolveDumpSource(
  { url = '', urlSecretArn, password, verifyTls }: DumpSource,
  env: Environment,
): Promise<PostgresSource> {
  const source = await resolveLogin(
    { url: urlSecretArn === undefined ? url : { secretsManager: urlSecretArn }, password },
    {
      secrets: { env, readFile: (path) => readFile(path, 'utf8'), secretsManager: readSecretValue },
      getCommandContext: () => ({ cwd: tmpdir(), env }),
    },
  );
  if (verifyTls === undefined) return source;
  const sslRootCert = join(tmpdir(), `root-${randomUUID()}.pem`);
  const trusted =
    verifyTls === true ? await readKnownAuthorities(env) : await readSecretValue(verifyTls.secretsManager);
  await writeFile(sslRootCert, trusted);
  return { ...source, sslRootCert };
}

/** Those of RDS, which the image has, and the public ones. */
async function readKnownAuthorities({ RDS_CA_FILE }: Environment): Promise<string> {
  const rds = RDS_CA_FILE === undefined ? [] : [await readFile(RDS_CA_FILE, 'utf8')];
  return [...rds, ...rootCertificates].join('\n');
}
