import * as z from 'zod';
import { parseLsn } from '#core/restore/lsn.ts';
import { formatPgBackRestId, formatRepository } from '#core/sets/pgbackrest.ts';
import { defineCaptureFailure } from '#core/sets/receipts.ts';
import type { ManagedVolumeSnapshot, VolumeAttempt, VolumeJanitor } from '#core/sets/volumes.ts';
import { maskArguments } from '#core/text/mask-command.ts';
import { runProgram } from '../../process/program.ts';
import { type PostgresSource, parseConnection } from '../connection.ts';
import { openSession, queryRequiredValue } from '../sessions/session.ts';
import { readArchiver } from './archiver.ts';
import type { Stanza } from './backrest.ts';

/** A stanza in the one repository that takes our backups. */
export interface Repository extends Stanza {
  readonly repo: number;
}

export interface RepositoryOptions {
  readonly environment: NodeJS.ProcessEnv;
  readonly signal?: AbortSignal | undefined;
}

export const PgBackRestFailed = defineCaptureFailure(
  'PgBackRestFailed',
  'external',
  (stanza: string, why: string, remedy?: string) => [
    `pgBackRest cannot use stanza ${stanza}: ${why}`,
    remedy ?? `Run \`pgbackrest --stanza=${stanza} check\` as the same user, behind \`via\` if there is one.`,
  ],
);

/** For backups, restores and expiry, whose time grows with the database. */
export const LONG_TIMEOUT_SECONDS = 2 * 86_400;

/** Resolves to the output. Rejects with `PgBackRestFailed`. */
export async function runPgBackRest(
  { stanza, via, repo }: Repository,
  args: readonly string[],
  { environment, signal }: RepositoryOptions,
  timeoutSeconds = 120,
): Promise<string> {
  const argv = [...via, 'pgbackrest', `--stanza=${stanza}`, `--repo=${repo}`, ...args];
  const { status, stdout, stderr } = await runProgram({ argv, environment }, { signal, timeoutSeconds });
  if (status === 0) return stdout.toString();
  const why = /ERROR: .*/.exec(`${stderr}\n${stdout.toString()}`)?.[0] ?? (stderr || `it exited with ${status}`);
  throw new PgBackRestFailed(
    stanza,
    maskArguments(why, via),
    status === 127 ? 'Install pgbackrest here, or behind `via`.' : undefined,
  );
}

const Backup = z.object({
  label: z.string(),
  type: z.string(),
  error: z.boolean().nullish(),
  /** The backup that this one was compared with. Expiry follows these links. */
  prior: z.string().nullish(),
  /** All backups that a restore of this one reads. */
  reference: z.array(z.string()).nullish(),
  annotation: z.record(z.string(), z.string()).nullish(),
  info: z.object({ size: z.number(), repository: z.object({ delta: z.number() }) }),
  timestamp: z.object({ stop: z.number() }),
  lsn: z.object({ start: z.string().nullable(), stop: z.string().nullable() }).optional(),
});
export type Backup = z.infer<typeof Backup>;

const Info = z.object({
  status: z.object({ code: z.number(), message: z.string() }),
  db: z.array(z.object({ id: z.number(), 'system-id': z.number() })),
  backup: z.array(Backup),
});

/** The status of a repository that pgBackRest cannot read, which says nothing about its backups. */
const UNREADABLE = 99;

async function queryJson<T>(repository: Repository, args: string[], schema: z.ZodType<T>, options: RepositoryOptions) {
  const output = await runPgBackRest(repository, ['--log-level-console=off', '--output=json', ...args], options);
  try {
    return schema.parse(JSON.parse(output));
  } catch {
    throw new PgBackRestFailed(repository.stanza, `the answer of \`pgbackrest ${args.join(' ')}\` cannot be read`);
  }
}

async function readInfo(repository: Repository, options: RepositoryOptions) {
  const [info] = await queryJson(repository, ['info'], z.tuple([Info]), options);
  if (info.status.code === UNREADABLE) throw new PgBackRestFailed(repository.stanza, info.status.message);
  // Also the answer for a share that is not mounted, so it must not count as a loss of all backups.
  if (info.db.length === 0) {
    const remedy = 'Correct `stanza`, mount its repository, or run `pgbackrest stanza-create` for it.';
    throw new PgBackRestFailed(repository.stanza, info.status.message, remedy);
  }
  return info;
}

/** Oldest first. `info` reads only an index, so the folders are listed too. */
export async function listBackups(repository: Repository, options: RepositoryOptions) {
  const { backup: backups } = await readInfo(repository, options);
  if (backups.length === 0) return [];
  const list = (path = '') =>
    queryJson(
      repository,
      ['repo-ls', `backup/${repository.stanza}${path}`],
      z.record(z.string(), z.unknown()),
      options,
    );
  const folders = new Set(Object.keys(await list()));
  // A cleanup of files leaves their folders. Looking into every one would start hundreds of programs behind `via`.
  for (const { label } of backups.filter((each) => each.type === 'full' || each === backups.at(-1)))
    if (folders.has(label) && !('backup.manifest' in (await list(`/${label}`)))) folders.delete(label);
  const exists = (label: string) => folders.has(label) && backups.some((each) => each.label === label);
  return backups.map((each) => ({
    ...each,
    isPresent: [each.label, ...(each.reference ?? [])].every(exists),
  }));
}

/** Rejects with `PgBackRestFailed` unless the stanza is that of this server, and the server archives its log. */
export async function assertStanzaFitsServer(
  repository: Repository,
  source: PostgresSource,
  options: RepositoryOptions,
): Promise<void> {
  const { stanza } = repository;
  const { db } = await readInfo(repository, options);
  await assertNotRoot(repository, options);
  const current = db.toSorted((a, b) => a.id - b.id).at(-1);
  await using session = await openSession(parseConnection(source), options);
  const id = await queryRequiredValue(session, 'SELECT system_identifier FROM pg_control_system()');
  if (Number(BigInt.asUintN(64, BigInt(id))) !== current?.['system-id']) {
    const why = `it belongs to another server than database ${parseConnection(source).database}`;
    throw new PgBackRestFailed(
      stanza,
      why,
      'Correct `stanza`. After a major upgrade, run `pgbackrest stanza-upgrade`.',
    );
  }
  const { isOn, isFailing } = await readArchiver(session);
  if (!isOn) throw new PgBackRestFailed(stanza, 'archive_mode is off', 'Turn it on, and restart PostgreSQL.');
  if (isFailing) throw new PgBackRestFailed(stanza, 'the server’s archive_command fails');
}

/** A backup rewrites `archive.info`. If root owns that, the server cannot archive its log, and its disk fills up. */
async function assertNotRoot({ stanza, via }: Repository, { environment, signal }: RepositoryOptions): Promise<void> {
  const { stdout } = await runProgram({ argv: [...via, 'id', '-u'], environment }, { signal });
  if (stdout.toString().trim() !== '0') return;
  const remedy = 'Run it as PostgreSQL’s user, such as with `runuser -u postgres --` at the end of `via`.';
  throw new PgBackRestFailed(stanza, 'it would run as root, whose files the server cannot read', remedy);
}

/** The annotation by which retention finds an attempt's backup. Backups without it are never deleted. */
const ANNOTATION = 'ledgerhold';

/** Once the newest full backup has expired, pgBackRest refuses to add to an older one. */
const LABEL_TOO_OLD = /is not later than latest backup label/;

/** Takes an incremental backup, or a full one if it cannot build on the last full one or the newest has vanished. */
export async function takeBackup(
  repository: Repository,
  { network, node, slot, fence }: VolumeAttempt,
  canBuildOn: (full: Backup) => boolean,
  options: RepositoryOptions,
): Promise<Backup> {
  const earlier = await listBackups(repository, options);
  const lastFull = earlier.findLast(({ type }) => type === 'full');
  const type = earlier.at(-1)?.isPresent === true && lastFull && canBuildOn(lastFull) ? 'incr' : 'full';
  const attempt = [network, node, slot, fence].join('/');
  // With its own copy of the log, a backup does not depend on the archive. Our retention decides what expires.
  const args = ['--archive-check', '--archive-copy', '--no-expire-auto', '--start-fast'];
  const backUp = (kind: string) =>
    runPgBackRest(
      repository,
      [...args, `--type=${kind}`, `--annotation=${ANNOTATION}=${attempt}`, 'backup'],
      options,
      LONG_TIMEOUT_SECONDS,
    );
  await backUp(type).catch((error: unknown) => {
    if (type === 'full' || !(error instanceof PgBackRestFailed && LABEL_TOO_OLD.test(error.message))) throw error;
    return backUp('full');
  });
  const made = (await readInfo(repository, options)).backup.findLast(
    (each) => each.annotation?.[ANNOTATION] === attempt,
  );
  if (made === undefined) throw new PgBackRestFailed(repository.stanza, 'it does not list the new backup');
  if (made.error === true) {
    const remedy = `\`pgbackrest --stanza=${repository.stanza} --set=${made.label} info\` names the files.`;
    throw new PgBackRestFailed(repository.stanza, 'the server has pages with wrong checksums', remedy);
  }
  return made;
}

/** How far the server of a database has written its log. */
export async function queryLogPosition(source: PostgresSource, options: RepositoryOptions): Promise<string> {
  await using session = await openSession(parseConnection(source), options);
  return await queryRequiredValue(session, 'SELECT pg_current_wal_lsn()');
}

/**
 * Throws `PgBackRestFailed` unless the backup ended within the log that a server wrote meanwhile. Only this tells the
 * server from a clone or an old primary, which have the same system id.
 */
export function assertBackupWithinLog(
  stanza: string,
  { lsn }: Pick<Backup, 'lsn'>,
  before: string,
  after: string,
): void {
  const stop = parseLsn(lsn?.stop ?? '0/0');
  if (parseLsn(before) < stop && stop <= parseLsn(after)) return;
  throw new PgBackRestFailed(
    stanza,
    `it has backed up a copy of the server: the backup ends at ${lsn?.stop}, but the log went from ${before} to ${after}`,
    'Make `via`, and pg1-path and pg1-port in pgbackrest.conf, lead to the server in `url`.',
  );
}

/** `all`: oldest first. `reference` may lack a prior backup whose files have all changed since. */
function listWithDependents(first: Backup, all: readonly Backup[]): Backup[] {
  const found = [first];
  for (const each of all)
    if (found.some(({ label }) => each.prior === label || each.reference?.includes(label))) found.push(each);
  return found;
}

/** Lists and expires the backups that a network's runs have taken in one repository. */
export function createRepositoryJanitor(
  network: string,
  repository: Repository,
  options: RepositoryOptions,
): VolumeJanitor {
  const getId = ({ label }: Backup) => formatPgBackRestId({ ...repository, label });
  const released = new Set<string>();
  // pgBackRest expires a backup with all that depend on it, and refuses to expire the last full one.
  const findRemovable = (backups: readonly Backup[]) =>
    backups.find((each) => {
      const going = listWithDependents(each, backups);
      const hasOtherFull = backups.some((other) => other.type === 'full' && other !== each);
      return hasOtherFull && going.every((other) => released.has(getId(other)));
    });
  return {
    list: async (node) => ({
      places: new Set([formatRepository(repository)]),
      snapshots: (await listBackups(repository, options)).flatMap((each): ManagedVolumeSnapshot[] => {
        const [ofNetwork, ofNode, slot = '', fence] = each.annotation?.[ANNOTATION]?.split('/') ?? [];
        if (ofNetwork !== network || ofNode !== node) return [];
        return [
          {
            kind: 'volume',
            id: getId(each),
            isReady: each.isPresent && each.error !== true,
            slot,
            fence: Number(fence),
          },
        ];
      }),
    }),
    remove: async ({ id }) => {
      released.add(id);
      for (;;) {
        const { backup: backups } = await readInfo(repository, options);
        const next = findRemovable(backups);
        if (next === undefined) return backups.some((each) => getId(each) === id) ? 'busy' : undefined;
        await runPgBackRest(repository, [`--set=${next.label}`, 'expire'], options, LONG_TIMEOUT_SECONDS);
        released.delete(getId(next));
      }
    },
  };
}
