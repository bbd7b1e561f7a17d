import * as z from 'zod';
import { type ProbedDatabase, ProbeUnavailable } from '#core/aws/probe.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { RdsEndpoint } from '#core/restore/rds.ts';
import { parseConnection } from './connection.ts';
import { findDatabaseName, isJsonSecret } from './database-name.ts';

const RdsSecret = z.object({ username: z.string(), password: z.string() });

/**
 * Builds the address of a database at an endpoint. Only the user, the password and the database's name come from the
 * secrets, so a host or an `sslmode` in them has no effect. They are read each time, because they may be rotated.
 * `search` gives the name of a database that has none in the config.
 */
export async function buildDatabaseUrl(
  { login, passwordSecret, databaseName, findDatabase }: ProbedDatabase,
  { host, port }: RdsEndpoint,
  readSecret: (arn: string) => Promise<string>,
  search?: (toUrl: (database: string) => string) => Promise<string>,
): Promise<string> {
  const text = login.startsWith('arn:') ? await readSecret(login) : login;
  const credentials = parseCredentials(text, login);
  const own = passwordSecret === undefined ? undefined : await readSecret(passwordSecret);
  const { username, password } = RdsSecret.safeParse(tryParseJson(own ?? '')).data ?? {
    ...credentials,
    password: own ?? credentials.password,
  };
  const userInfo = [username, password].map(encodeURIComponent).join(':');
  const toUrl = (database: string) => `postgres://${userInfo}@${host}:${port}/${encodeURIComponent(database)}`;

  const database = findDatabaseName({ url: text, databaseName, findDatabase }) ?? (await search?.(toUrl));
  if (database === undefined)
    throw new ProbeUnavailable(`the secret ${login} names no database`, 'Set `positions.databaseName`, and deploy.');
  return toUrl(database);
}

function parseCredentials(text: string, secret: string): z.infer<typeof RdsSecret> {
  if (!isJsonSecret(text)) {
    const { user, password = '' } = parseConnection({ url: text.trim(), sslRootCert: 'not needed for credentials' });
    return { username: user, password };
  }
  const parsed = RdsSecret.safeParse(tryParseJson(text));
  if (parsed.success) return parsed.data;
  const remedy = 'Store JSON with `username` and `password` in it, or a postgres:// address.';
  throw new ProbeUnavailable(`the secret ${secret} has no database credentials`, remedy);
}
