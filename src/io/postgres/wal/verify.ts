import {
  type Backup,
  LONG_TIMEOUT_SECONDS,
  listBackups,
  PgBackRestFailed,
  type Repository,
  type RepositoryOptions,
  runPgBackRest,
} from './repository.ts';

/** `unread`: pgBackRest could not get at some files, which says nothing about their bytes. */
export type BackupVerdict =
  { readonly state: 'whole' } | { readonly state: 'damaged' | 'unread'; readonly why: string };

export interface VerifiedRepository {
  /** By label. A backup that has vanished, or was not finished in time, is absent. */
  readonly backups: ReadonlyMap<string, BackupVerdict>;
  /** The number of files in the archived log that are not valid. */
  readonly invalidLogFiles: number;
  /** By name: those of them that pgBackRest has named. */
  readonly segments: ReadonlyMap<string, BackupVerdict>;
}

/** Has pgBackRest read every backup and log file of a stanza. Rejects with `PgBackRestFailed`. */
export async function verifyRepository(
  repository: Repository,
  options: RepositoryOptions,
): Promise<VerifiedRepository> {
  // It exits with 0 whatever it finds, and names causes only in its log. Retries would pause for each unreadable file.
  const args = ['--output=text', '--verbose', '--log-level-console=info', '--job-retry=0', 'verify'];
  const output = await runPgBackRest(repository, args, options, LONG_TIMEOUT_SECONDS);
  // Listed afterwards, because the files of a share that was unmounted meanwhile are reported as missing.
  const backups = (await listBackups(repository, options)).filter(({ isPresent }) => isPresent);
  const verified = parseVerifyOutput(output, backups);
  if (verified.backups.size > 0 || backups.length === 0) return verified;
  throw new PgBackRestFailed(
    repository.stanza,
    /No usable .*/.exec(output)?.[0] ?? '`pgbackrest verify` has read no backup',
  );
}

/** The stored size of the archived log, which `verifyRepository` reads too. */
export async function measureLog(repository: Repository, options: RepositoryOptions): Promise<number> {
  const args = ['--log-level-console=off', '--output=json', '--recurse', 'repo-ls', `archive/${repository.stanza}`];
  const sizes = (await runPgBackRest(repository, args, options)).matchAll(/"size":(\d+)/g);
  return [...sizes].reduce((sum, [, size]) => sum + Number(size), 0);
}

const BACKUP_RESULT =
  /^ *backup: (\S+), status: ([^,]+), total files checked: (\d+), total valid files: (\d+)(?:\s+missing: (\d+), checksum invalid: (\d+), size invalid: (\d+))?/gm;
const LOG_RESULT = /^ *archiveId: (\S+), total WAL checked: (\d+), total valid WAL: (\d+)/gm;
/** Errors 29 and 95: the bytes have arrived, but cannot be decompressed or decrypted. */
const UNDECODABLE = /invalid result ([^/\s]+)\/\S+: \[0?(?:29|95)\]/g;
const BAD_SEGMENT = /(invalid (?:checksum|size|result)) '?[^/\s]+\/[\dA-F]{16}\/([\dA-F]{24})-\S+(?: \[(\d+)\])?/g;
/** This version looks for block incremental files under a wrong name (pgBackRest's pull request 2120). */
const MISSES_EXISTING_FILES = /verify command begin 2\.46\b/;

/** A backup is as bad as those that it builds on: pgBackRest does not follow the blocks that it takes from them. */
export function parseVerifyOutput(
  output: string,
  listed: readonly Pick<Backup, 'label' | 'reference'>[],
): VerifiedRepository {
  const own = parseBackupResults(output);
  const backups = new Map<string, BackupVerdict>();
  for (const { label, reference } of listed.filter((each) => own.has(each.label))) {
    const parts = [label, ...(reference ?? [])].map(
      (each): BackupVerdict => own.get(each) ?? { state: 'unread', why: `${each} was not verified` },
    );
    const worst = parts.find(({ state }) => state === 'damaged') ?? parts.find(({ state }) => state === 'unread');
    backups.set(label, worst ?? { state: 'whole' });
  }
  // The log repeats the results.
  const logs = new Map(
    [...output.matchAll(LOG_RESULT)].map(([, id, checked, valid]) => [id, Number(checked) - Number(valid)]),
  );
  const segments = new Map<string, BackupVerdict>();
  for (const [, why = '', name = '', code] of output.matchAll(BAD_SEGMENT))
    segments.set(name, { state: code === undefined || [29, 95].includes(Number(code)) ? 'damaged' : 'unread', why });
  return { backups, segments, invalidLogFiles: [...logs.values()].reduce((sum, count) => sum + count, 0) };
}

function parseBackupResults(output: string): Map<string, BackupVerdict> {
  const undecodable = new Set([...output.matchAll(UNDECODABLE)].map(([, label]) => label));
  const countsMissing = !MISSES_EXISTING_FILES.test(output);
  const verdicts = new Map<string, BackupVerdict>();
  for (const [, label = '', status, ...counts] of output.matchAll(BACKUP_RESULT)) {
    const [checked = 0, valid = 0, missing = 0, changed = 0, resized = 0] = counts.map((each) => Number(each) || 0);
    const files = checked === 0 ? `the manifest of ${label}` : `${checked - valid} of the ${checked} files of ${label}`;
    const isDamaged =
      status === 'manifest missing' || undecodable.has(label) || changed + resized + (countsMissing ? missing : 0) > 0;
    if (isDamaged) verdicts.set(label, { state: 'damaged', why: `pgBackRest finds ${files} missing or changed` });
    else if (status === 'valid') verdicts.set(label, { state: 'whole' });
    else if (status !== 'in-progress')
      verdicts.set(label, { state: 'unread', why: `pgBackRest could not read ${files}` });
  }
  return verdicts;
}
