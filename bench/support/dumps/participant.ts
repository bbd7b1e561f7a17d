import { execFile, execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { listToolFolders, parseMajorVersion } from '#io/postgres/tool-folder.ts';
import { describeRestartableNode, fillCantonDatabase, writeParticipantConfig } from '../canton-database.ts';
import { CannotRun, POSTGRES_REMEDY } from '../requirements.ts';
import { runCli } from '../sites.ts';
import { buildLargeTablesSql } from './large-tables.ts';

export interface SiteOptions {
  readonly url?: string;
  /** Further keys of the node, and of the config. */
  readonly node?: object;
  readonly config?: object;
}

/** A server whose database `participant` has three large tables. */
export interface LargeParticipant extends AsyncDisposable {
  readonly server: ThrowawayPostgres;
  /** A temporary folder. */
  readonly folder: string;
  runSql(sql: string): void;
  /** Resolves to a new folder with keys and a config for the participant. */
  createSite(options?: SiteOptions): Promise<string>;
}

export async function startLargeParticipant(
  gigabytes: number,
  settings: Readonly<Record<string, string>> = {},
): Promise<LargeParticipant> {
  const server = await startThrowawayPostgres({
    settings: { max_wal_size: '4GB', shared_buffers: '256MB', ...settings },
  });
  const runSql = (input: string, database = 'postgres'): void =>
    void execFileSync(join(server.tools, 'psql'), ['-Xq', '--set=ON_ERROR_STOP=1', server.url(database)], { input });

  try {
    runSql('CREATE DATABASE participant');
    fillCantonDatabase(server.tools, server.url('participant'), 0.0001);
    runSql(buildLargeTablesSql(gigabytes), 'participant');
  } catch (error) {
    await server.stop();
    throw error;
  }

  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-bench-'));
  return {
    server,
    folder,
    runSql,
    async createSite({ url = server.url('participant'), node, config } = {}) {
      const cwd = mkdtempSync(join(folder, 'site-'));
      const nodes = [{ ...describeRestartableNode(server.tools), ...node }];
      await writeParticipantConfig(cwd, url, { nodes, ...config });
      return cwd;
    },
    async [Symbol.asyncDispose]() {
      await server.stop();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

export function findDump(cwd: string): string {
  const [dump] = globSync('vault/**/*.dump.*', { cwd });
  if (dump === undefined) throw new Error('the backup has no dump');
  return dump;
}

/** The connections that read rows in the newest backup of a site whose vault is a folder. */
export function countDumpReaders(cwd: string): number {
  const manifest = globSync('vault/sets/*/manifests/*.json', { cwd }).sort().at(-1);
  if (manifest === undefined) return Number.NaN;
  return Number(JSON.parse(readFileSync(join(cwd, manifest), 'utf8')).facts['participant.dumpJobs'] ?? 1);
}

/** Drops the database and makes a plan. Resolves to the arguments that restore it. */
export async function prepareRestore({ server }: LargeParticipant, cwd: string, checkout?: string): Promise<string[]> {
  // The drop waits for every session, including those behind a proxy in this process, so it must not block.
  const psql = [join(server.tools, 'psql'), server.url('postgres')];
  await runScript(cwd, `"$1" -Xq -v ON_ERROR_STOP=1 -c 'DROP DATABASE participant' -c CHECKPOINT "$2"`, ...psql);

  rmSync(join(cwd, 'plan.json'), { force: true });
  await runCli(cwd, ['restore', 'plan', '--out', 'plan.json', '--identity', 'identity.txt'], { checkout });

  return ['restore', 'apply', 'plan.json', '--fenced', '--identity', 'identity.txt'];
}

export async function runScript(cwd: string, script: string, ...args: string[]): Promise<void> {
  await promisify(execFile)('bash', ['-eo', 'pipefail', '-c', script, 'bash', ...args], { cwd });
}

/** Loads the backup in `cwd` into an empty database with standard tools. */
export function runStockRestore({ tools }: ThrowawayPostgres, cwd: string, url: string, jobs: number): Promise<void> {
  const script = `age -d -i identity.txt "$1" | zstd -d > FILE; "$2" -j ${jobs} --exit-on-error -d "$3" FILE; rm FILE`;
  return runScript(cwd, script, findDump(cwd), join(tools, 'pg_restore'), url);
}

/** The path of a `pg_dump` that has zstd. */
export async function requireStockDump(server: ThrowawayPostgres): Promise<string> {
  const found = await listToolFolders(['pg_dump'], server.tools, process.env);
  const needed = Math.max(16, parseMajorVersion(server.version));
  const tools = found.find(({ major }) => major >= needed)?.folder;
  if (tools === undefined) throw new CannotRun(`pg_dump ${needed} or later is missing: ${POSTGRES_REMEDY}`);

  return join(tools, 'pg_dump');
}
