import { execFileSync, spawnSync } from 'node:child_process';
import { chownSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';

export interface PgBackRest {
  /** A full backup with zstd and AES-256. */
  backUp(): void;
  /** Restores the files with two processes into a new folder inside `folder`. Replays no log. */
  restore(name: string): void;
}

/** The exit code of pgBackRest's `VersionNotSupportedError`. */
const VERSION_NOT_SUPPORTED = 46;

/** Sets up a repository in `folder`. If pgBackRest cannot be used, returns the reason. */
export function preparePgBackRest(server: ThrowawayPostgres, folder: string): PgBackRest | string {
  const { status, stdout: version } = spawnSync('pgbackrest', ['version'], { encoding: 'utf8' });
  if (status !== 0) return 'pgBackRest is missing: to compare with it, run `apt-get install pgbackrest`';

  const data = join(server.socketDir, 'data');
  const { uid, gid } = statSync(data);
  const home = join(folder, 'pgbackrest');
  const paths = ['repo', 'log', 'lock', 'spool'].map((name) => join(home, name));
  for (const path of [home, ...paths]) mkdirSync(path);
  const [repo = '', log = '', lock = '', spool = ''] = paths;
  const config = join(home, 'pgbackrest.conf');
  const global = { 'repo1-path': repo, 'repo1-cipher-type': 'aes-256-cbc', 'repo1-cipher-pass': server.password };
  const more = { 'compress-type': 'zst', 'log-path': log, 'lock-path': lock, 'spool-path': spool, 'start-fast': 'y' };
  const stanza = {
    'pg1-path': data,
    'pg1-port': server.port,
    'pg1-socket-path': server.socketDir,
    'pg1-user': 'postgres',
  };
  const formatSettings = (values: object) => Object.entries(values).map(([name, value]) => `${name}=${value}\n`);
  writeFileSync(
    config,
    [
      '[global]\n',
      ...formatSettings({ ...global, ...more, 'repo1-retention-full': 1 }),
      '[b]\n',
      ...formatSettings(stanza),
    ].join(''),
  );
  for (const path of [folder, home, config, ...paths]) chownSync(path, uid, gid);
  const call = (...args: string[]) => {
    const env = { ...process.env, PGPASSWORD: server.password };
    const common = [`--config=${config}`, '--stanza=b', '--log-level-console=warn'];
    execFileSync('pgbackrest', [...common, ...args], {
      uid,
      gid,
      env,
      cwd: home,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
  };
  try {
    call('--no-online', 'stanza-create');
  } catch (error) {
    if ((error as { status?: number }).status !== VERSION_NOT_SUPPORTED) throw error;
    const major = readFileSync(join(data, 'PG_VERSION'), 'utf8').trim();
    return `pgBackRest is skipped: ${version.trim()} does not know PostgreSQL ${major}`;
  }
  return {
    backUp: () => call('--type=full', '--no-archive-check', 'backup'),
    restore: (name) => call(`--pg1-path=${join(folder, name)}`, '--process-max=2', 'restore'),
  };
}
