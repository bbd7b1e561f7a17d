import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { getErrorMessage } from '../../core/errors.ts';
import { toInstant } from '../../core/names.ts';
import { formatCount } from '../../core/text/format-count.ts';
import { DAY_MS } from '../../core/time/day.ts';
import { getVaultId, type Vault } from '../../core/vault.ts';
import { CHECKPOINT_DAYS } from '../../core/verify/checkpoint.ts';
import { type Finding, getWorstFindingStatus } from '../../core/verify/proof.ts';
import { FindingJson, type Limit } from '../../core/verify/verify-report.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { sha256 } from '../../io/crypto/digest.ts';
import { resolveRealPath } from '../../local/disk/real-path.ts';
import {
  appendProgress,
  PROGRESS_SUFFIX,
  readProgress,
  removeAbandonedProgress,
} from '../../local/state/progress-file.ts';
import { findUserStateFolder } from '../../local/state/state-folder.ts';
import type { SealSpan } from '../../protocols/ethereum/seals/spans.ts';
import type { ResumeCheck } from '../../vault/files/verify-files.ts';
import type { BaseContext } from '../shared/context.ts';
import { readPackageVersion } from './checkpoints.ts';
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
  /** Files that were not read again. */
  readonly files: number;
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
  /** If false, progress is saved, but none is taken over. */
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
export async function openSavedProgress(ctx: BaseContext, scope: ProgressScope): Promise<SavedProgress | undefined> {
  const getPath = findProgressPlace(ctx, scope);
  if (getPath === undefined) return undefined;

  const commandId = hashJson([await readPackageVersion(), getVaultId(scope.vault), scope.command]);
  const path = getPath(commandId);
  if (!(await isSafeFromOperator(ctx, path, scope.vault))) return undefined;

  const earlier = scope.continues ? await readEntries(ctx, path) : new Map<string, Entry>();
  const taken = { files: new Set<string>(), chainFiles: new Set<string>(), times: new Set<string>() };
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

  const resume: ResumeCheck = async (vault, keys, subject, check) => {
    // Before the check, so that a write during it changes them.
    const stamps = await mapConcurrent(keys, (key) => readStamp(vault, key));
    if (stamps.includes(undefined)) return check();

    const id = hashJson([commandId, getVaultId(vault), keys, stamps, subject]);
    const entry = earlier.get(id);
    if (entry?.findings !== undefined && isRecent(entry, ctx.clock.now())) {
      take(entry);
      for (const key of keys) taken.files.add(`${getVaultId(vault)} ${key}`);
      return entry.findings;
    }

    const findings: Finding[] = await check();
    if (getWorstFindingStatus(findings) === 'proven') save({ id, findings });
    return findings;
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
    resume,
    blocks,
    reportInterruption() {
      if (state === 'saved')
        ctx.report({ type: 'progress', message: 'the progress is saved: run the same command again to continue' });
    },
    async end() {
      await removeProgress(ctx, path, scope);
      const [since] = [...taken.times].sort();
      return since === undefined ? undefined : { since, files: taken.files.size, chainFiles: taken.chainFiles.size };
    },
  };
}

/** Never in the current folder, which may be a copy that its operator can write to. */
function findProgressPlace(
  { childEnv }: BaseContext,
  { checkpointFile }: ProgressScope,
): ((commandId: string) => string) | undefined {
  if (checkpointFile !== undefined) return () => `${checkpointFile}${PROGRESS_SUFFIX}`;

  const folder = findUserStateFolder(childEnv);
  if (folder === undefined) return undefined;
  return (commandId) => join(folder, 'verify', `${commandId.slice(0, 16)}${PROGRESS_SUFFIX}`);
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

/** A disk can damage a file without changing its stamp, so a result stands only as long as a checkpoint does. */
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
