import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Client } from 'pg';
import { requireServerToolFolder } from '#io/postgres/servers/server.ts';
import type { Login } from './canton-config.ts';

/** A PostgreSQL server that the nodes reach on 127.0.0.1. */
export interface DatabaseServer {
  readonly login: Login;
  connect(database: string): Promise<Client>;
}

export async function createDatabase(server: DatabaseServer, database: string): Promise<void> {
  const client = await server.connect('postgres');
  try {
    await client.query(`CREATE DATABASE ${database}`);
  } finally {
    await client.end();
  }
}

export const dumpDatabase = (server: DatabaseServer, database: string, file: string): Promise<void> =>
  runClientTool(server, 'pg_dump', ['--format=custom', `--file=${file}`, database]);

export const loadDatabase = (server: DatabaseServer, database: string, file: string): Promise<void> =>
  runClientTool(server, 'pg_restore', ['--no-owner', '--single-transaction', `--dbname=${database}`, file]);

async function runClientTool({ login }: DatabaseServer, tool: string, args: readonly string[]): Promise<void> {
  const { folder } = await requireServerToolFolder({});
  const env = { PGHOST: '127.0.0.1', PGPORT: String(login.port), PGUSER: login.user, PGPASSWORD: login.password };
  await promisify(execFile)(join(folder, tool), args, { env });
}
