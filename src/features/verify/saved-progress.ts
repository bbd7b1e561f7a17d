import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { getErrorMessage, readOrElse } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { formatCount } from '#core/text/format-count.ts';
import { DAY_MS } from '#core/time/day.ts';
import { getVaultId, type Vault } from '#core/vault.ts';
import { CHECKPOINT_DAYS } from '#core/verify/checkpoint.ts';
import { type Finding, getWorstFindingStatus } from '#core/verify/proof.ts';
import { FindingJson, type Limit } from '#core/verify/verify-report.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize } from '#io/async/memoize.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { resolveRealPath } from '#local/disk/real-path.ts';
import { appendProgress, PROGRESS_SUFFIX, readProgress, removeAbandonedProgress } from '#local/state/progress-file.ts';
import { findUserStateFolder } from '#local/state/state-folder.ts';
import type { SealSpan } from '#protocols/ethereum/seals/spans.ts';
import { type ResumeCheck, verifyStoredSha256 } from '#vault/files/verify-files.ts';
import { readEvidenceWithKeys } from '#vault/records/evidence.ts';
import type { BaseContext, VaultContext } from '../shared/context.ts';
import { readPackageVersion } from '../shared/system/package-root.ts';
import { isInsideVault } from './copy-checkpoint.ts';
import { createStampReader } from './file-stamps.ts';

/** The seals of chain files whose blocks were valid. They say nothing about the bytes that the vault has now. */
export interface SavedBlocks {
  /** `subject` names the file's digest, and all else that the result depends on. */
  find(subject: unknown): readonly SealSpan[] | undefined;
  save(subject: unknown, seals: readonly SealSpan[]): void;
}

export interface Continuation {
  /** When the oldest result that was taken over was saved. */
  readonly since: string;
  /** Files in a bucket that were not read again. */
  readonly files: number;
  /** Files in a folder whose digests were compared, but that were not decoded again. */
  readonly hashedFiles: number;
  /** Chain files whose digests were compared, but whose blocks were not verified again. */
  readonly chainFiles: number;
}

/** What a verification has finished, kept until it ends, so that the same command continues after an interruption. */
export interface SavedProgress {
  readonly resume: ResumeCheck;
  readonly blocks: SavedBlocks;
  /** Says how to continue, if anything is saved. */
  reportInterruption(): void;
  /** Deletes the progress. Resolves to what was taken over from earlier runs, if anything. */
  end(): Promise<Continuation | undefined>;
}

export interface ProgressScope {
  readonly vault: Vault;
  /** Only a verification of the same vault with an equal value continues this one. */
  readonly command: unknown;
  readonly readsAll: boolean;
  /** If false, the earlier progress is deleted: this run may find damage in files that it covers. */
  readonly continues: boolean;
  /** A member's checkpoint, beside which the progress is kept. Its folder may be the only one that lasts. */
  readonly checkpointFile: string | undefined;
}

const Entry = z.object({
  id: z.string(),
  at: z.iso.datetime(),
  findings: z.array(FindingJson).optional(),
  // The id covers the version of the program that wrote them, and the line has a checksum.
  seals: z.custom<readonly SealSpan[]>(Array.isArray).optional(),
});
type Entry = z.infer<typeof Entry>;

const ABANDONED_AFTER_MS = 30 * DAY_MS;

const hashJson = (value: unknown): string => sha256(Buffer.from(JSON.stringify(value)));

/** Undefined without a safe place for it. Progress only saves time, so no failure of its file is an error. */
export async function openSavedProgress(ctx: VaultContext, scope: ProgressScope): Promise<SavedProgress | undefined> {
  const commandId = hashJson([readPackageVersion(), getVaultId(scope.vault), scope.command]);
  const path = findProgressPath(ctx, scope, commandId);
  if (path === undefined || !(await isSafeFromOperator(ctx, path, scope.vault))) return undefined;

  if (!scope.continues) await removeProgress(ctx, path, scope);
  const earlier = scope.continues ? await readEntries(ctx, path) : new Map<string, Entry>();
  const taken = {
    files: new Set<string>(),
    hashedFiles: new Set<string>(),
    chainFiles: new Set<string>(),
    times: new Set<string>(),
  };
  const mayBeDamaged = createDamageReader(ctx, scope.vault);
  const readStamp = createStampReader(scope.readsAll);
  let state: 'empty' | 'saved' | 'unwritable' = earlier.size > 0 ? 'saved' : 'empty';

  const save = (entry: Omit<Entry, 'at'>): void => {
    if (state === 'unwritable') return;
    try {
      appendProgress(path, { ...entry, at: toInstant(ctx.clock.now()) });
      state = 'saved';
    } catch (error) {
      state = 'unwritable';
      ctx.report({ type: 'progress', message: `no progress is saved in ${path}: ${getErrorMessage(error)}` });
    }
  };

  const take = (entry: Entry): void => {
    if (taken.times.size === 0)
      ctx.report({ type: 'progress', message: `continuing the verification that was interrupted, from ${path}` });
    taken.times.add(entry.at);
  };

  const checkAndSave = async (id: string, check: () => Promise<Finding[]>): Promise<Finding[]> => {
    const findings = await check();
    if (getWorstFindingStatus(findings) === 'proven') save({ id, findings });
    return findings;
  };

  // A disk can damage a file without any sign, so a result counts only for bytes with the same digest.
  const resumeInFolder: ResumeCheck = async (options, files, subject, check) => {
    const id = hashJson([commandId, getVaultId(options.vault), files, subject]);
    const entry = earlier.get(id);
    if (entry?.findings === undefined || !isRecent(entry, ctx.clock.now())) return checkAndSave(id, check);

    take(entry);
    const damage: Finding[] = [];
    for (const file of files) {
      damage.push(...(await verifyStoredSha256(file, options)));
      taken.hashedFiles.add(`${getVaultId(options.vault)} ${file.key}`);
    }
    return damage.length > 0 ? damage : entry.findings;
  };

  // The download is most of the work, so a result counts for the same version of an object.
  const resumeInBucket: ResumeCheck = async ({ vault }, files, subject, check) => {
    const keys = files.map(({ key }) => key);
    // Before the check, so that a write during it changes them.
    const stamps = await mapConcurrent(keys, (key) => readStamp(vault, key));
    if (stamps.includes(undefined)) return check();

    const id = hashJson([commandId, getVaultId(vault), files, stamps, subject]);
    const entry = earlier.get(id);
    if (entry?.findings === undefined || !isRecent(entry, ctx.clock.now())) return checkAndSave(id, check);
    if ((await mapConcurrent(keys, mayBeDamaged)).includes(true)) return check();

    take(entry);
    for (const key of keys) taken.files.add(`${getVaultId(vault)} ${key}`);
    return entry.findings;
  };

  const blocks: SavedBlocks = {
    find(subject) {
      const entry = earlier.get(hashJson([commandId, subject]));
      if (entry?.seals === undefined) return undefined;

      take(entry);
      taken.chainFiles.add(entry.id);
      return entry.seals;
    },
    save: (subject, seals) => save({ id: hashJson([commandId, subject]), seals }),
  };

  return {
    resume: (options, ...rest) =>
      (options.vault.url.startsWith('file:') ? resumeInFolder : resumeInBucket)(options, ...rest),
    blocks,
    reportInterruption() {
      if (state === 'saved')
        ctx.report({ type: 'progress', message: 'the progress is saved: run the same command again to continue' });
    },
    async end() {
      await removeProgress(ctx, path, scope);
      const [since] = [...taken.times].sort();
      if (since === undefined) return undefined;
      return { since, files: taken.files.size, hashedFiles: taken.hashedFiles.size, chainFiles: taken.chainFiles.size };
    },
  };
}

/** Never in the current folder, which may be a copy that its operator can write to. */
function findProgressPath(
  { childEnv }: BaseContext,
  { checkpointFile }: ProgressScope,
  commandId: string,
): string | undefined {
  if (checkpointFile !== undefined) return `${checkpointFile}${PROGRESS_SUFFIX}`;

  const folder = findUserStateFolder(childEnv);
  return folder && join(folder, 'verify', `${commandId.slice(0, 16)}${PROGRESS_SUFFIX}`);
}

/** The read-back or a restore may have found damage since the interruption, in either vault. */
function createDamageReader(ctx: VaultContext, first: Vault): (key: string) => Promise<boolean> {
  const readDamage = memoize(async (node: string) => {
    const { damage } = await readEvidenceWithKeys(first, await ctx.readTrustedKeys(), node, ctx.clock.now());
    return new Set(damage.map(({ file }) => file));
  });

  return (key) =>
    readOrElse(
      async () => (await readDamage(key.split('/')[1] ?? '')).has(key),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the file is then read again
      () => true,
    );
}

/** A copy may be a home folder, or hold the state folder. Its operator could then declare any blocks valid. */
async function isSafeFromOperator({ report }: BaseContext, path: string, vault: Vault): Promise<boolean> {
  try {
    if (!(await isInsideVault(await resolveRealPath(path), vault))) return true;
    report({ type: 'progress', message: `no progress is saved in ${path}: it is inside the vault` });
  } catch (error) {
    report({ type: 'progress', message: `no progress is saved in ${path}: ${getErrorMessage(error)}` });
  }
  return false;
}

async function readEntries({ report }: BaseContext, path: string): Promise<Map<string, Entry>> {
  try {
    const entries = (await readProgress(path)).flatMap((each) => Entry.safeParse(each).data ?? []);
    return new Map(entries.map((entry) => [entry.id, entry]));
  } catch (error) {
    report({ type: 'progress', message: `the progress in ${path} is not used: ${getErrorMessage(error)}` });
    return new Map();
  }
}

/** An object can rot unseen, and a key can stop decrypting, so a result stands only as long as a checkpoint does. */
function isRecent({ at }: Entry, now: Date): boolean {
  const ageMs = now.getTime() - Date.parse(at);
  return ageMs >= 0 && ageMs < CHECKPOINT_DAYS * DAY_MS;
}

async function removeProgress({ report }: BaseContext, path: string, scope: ProgressScope): Promise<void> {
  try {
    await rm(path, { force: true });
    if (scope.checkpointFile === undefined) await removeAbandonedProgress(dirname(path), ABANDONED_AFTER_MS);
  } catch (error) {
    report({ type: 'detail', message: `${path} was not removed: ${getErrorMessage(error)}` });
  }
}

export function listUnreadSinceInterruption(continued: Continuation | undefined): Limit[] {
  if (continued === undefined || continued.files === 0) return [];

  const text = `the contents of ${formatCount(continued.files, 'file')} that an interrupted run has verified since ${continued.since}, and that nothing has written since. Run the command again to read them.`;
  return [{ code: 'SINCE_INTERRUPTION', text }];
}
