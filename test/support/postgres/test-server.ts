import { createHmac, hash, pbkdf2Sync, randomBytes } from 'node:crypto';
import { chmod, mkdtemp, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import {
  requireServerToolFolder,
  startThrowawayPostgres,
  type ThrowawayOptions,
  type ThrowawayPostgres,
} from '#io/postgres/servers/server.ts';
import { runProgram } from '#io/process/program.ts';

/** Made by the global setup. Benchmarks, which share some fixtures, have none. */
const RUN_FOLDER = process.env['LEDGERHOLD_TEST_RUN'];

/**
 * Like `startThrowawayPostgres`, but copies the result of an earlier `initdb` of this test run, which saves a CPU second.
 * Each server has its own system identifier and password.
 */
export async function startTestPostgres(options: ThrowawayOptions = {}): Promise<ThrowawayPostgres> {
  if (RUN_FOLDER === undefined || process.platform !== 'linux') return startThrowawayPostgres(options);

  const { folder: realTools } = await requireServerToolFolder(options);
  const copyingTools = await createCopyingTools(join(RUN_FOLDER, 'initdb'), realTools);
  const started = await startThrowawayPostgres({ ...options, tools: copyingTools });

  const server = { ...started, tools: realTools };
  await makeLoginCheap(server);
  return server;
}

/** A folder with the real `postgres`, and with `initdb-once.sh` as its `initdb`. */
async function createCopyingTools(parentFolder: string, realTools: string): Promise<string> {
  const folder = await mkdtemp(join(parentFolder, 'tools-'));
  await chmod(folder, 0o755);
  await symlink(realTools, join(folder, 'real'));
  await symlink(join(realTools, 'postgres'), join(folder, 'postgres'));
  await symlink(join(parentFolder, 'initdb-once.sh'), join(folder, 'initdb'));
  return folder;
}

/** Stores the same password with one round of hashing, instead of the 4096 that each connection would compute. */
async function makeLoginCheap({ tools, port, password }: ThrowawayPostgres): Promise<void> {
  const statement = `ALTER ROLE CURRENT_USER PASSWORD '${toScramSecret(password)}'`;
  const connection = `host=127.0.0.1 port=${port} user=postgres dbname=postgres`;
  const { status, stderr } = await runProgram({
    argv: [join(tools, 'psql'), '--no-psqlrc', '--command', statement, connection],
    environment: { PGPASSWORD: password },
  });
  if (status !== 0) throw new Error(`the test server refused its superuser: ${stderr}`);
}

/** In the format of `pg_authid`. */
function toScramSecret(password: string): string {
  const salt = randomBytes(16);
  const salted = pbkdf2Sync(password, salt, 1, 32, 'sha256');
  const storedKey = hash('sha256', createHmac('sha256', salted).update('Client Key').digest(), 'base64');
  const serverKey = createHmac('sha256', salted).update('Server Key').digest('base64');
  return `SCRAM-SHA-256$1:${salt.toString('base64')}$${storedKey}:${serverKey}`;
}
