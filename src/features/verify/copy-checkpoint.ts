import { access, constants, stat } from 'node:fs/promises';
import { dirname, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { getErrorMessage } from '#core/errors.ts';
import type { CopyCheckpoint } from '#core/members/copy-checkpoint.ts';
import type { Vault } from '#core/vault.ts';
import { ignoreMissingFile } from '#io/system/file-errors.ts';
import { resolveRealPath } from '#local/disk/real-path.ts';
import { preserveFile, readCopyCheckpoint, writeCopyCheckpoint } from '#local/state/copy-checkpoint-file.ts';
import { markDamagedObjects, verifyCopyUsingCheckpoint } from '#vault/verify/copy-checkpoint.ts';
import type { VerifyOptions, VerifyReport } from '#vault/verify/verify.ts';
import type { VaultContext } from '../shared/context.ts';
import { readPackageVersion } from '../shared/system/package-root.ts';
import { UsageError } from '../shared/usage-error.ts';

export interface CheckpointFileSummary {
  readonly file: string;
  readonly written: boolean;
  /** Why an existing checkpoint was not used. */
  readonly ignored?: string;
}

export interface CheckpointedVerification {
  readonly report: VerifyReport;
  /** Replaces the checkpoint, unless the final report, which includes the comparisons, has a problem. */
  readonly saveCheckpoint?: (final: VerifyReport) => Promise<CheckpointFileSummary>;
}

/** Verifies a copy with the file of `--checkpoint`. `otherFiles` are those that the command's other options name. */
export async function verifyWithCheckpointFile(
  ctx: VaultContext,
  options: VerifyOptions,
  name: string,
  otherFiles: readonly string[],
): Promise<CheckpointedVerification> {
  const file = await resolveWritableFile(ctx.resolvePath(name));
  await assertOutsideVault(file, options.vault);
  await assertSeparateFile(
    file,
    otherFiles.map((other) => ctx.resolvePath(other)),
  );

  let ignored: string | undefined;
  const onMismatch = (reason: string): void => {
    ignored = reason;
    ctx.report({ type: 'warning', message: `checking everything, without the checkpoint ${name}: ${reason}` });
  };
  const { checkpoint: previous, fault, isUnrecognized = false } = await readCopyCheckpoint(file);
  if (fault !== undefined) onMismatch(fault);

  const request = { previous, now: ctx.clock.now(), version: readPackageVersion(), onMismatch };
  const { report, next } = await verifyCopyUsingCheckpoint(options, request);

  const saveCheckpoint = async (final: VerifyReport): Promise<CheckpointFileSummary> => {
    const marked = previous && markDamagedObjects(previous, final);
    if (marked !== undefined) await tryWriteCheckpoint(ctx, file, marked, false);

    const isIntact = final.status === 'proven' && next !== undefined;
    const written = isIntact && (await tryWriteCheckpoint(ctx, file, next, isUnrecognized));
    return { file, written, ...(ignored !== undefined && { ignored }) };
  };
  return { report, saveCheckpoint };
}

/** Reports a wrong path at once, because the first check can take hours. */
async function resolveWritableFile(path: string): Promise<string> {
  try {
    const file = await resolveRealPath(path);
    await access(dirname(file), constants.W_OK);

    const stats = await stat(file).catch(ignoreMissingFile);
    if (stats?.isFile() === false) throw new Error('it is not a regular file');
    return file;
  } catch (error) {
    throw new UsageError(
      `the checkpoint ${path} cannot be written: ${getErrorMessage(error)}`,
      'Name a file in an existing folder that you can write to.',
    );
  }
}

/** Whoever writes the vault can forge such a file. `file` has no symbolic link. */
export async function isInsideVault(file: string, { url }: Vault): Promise<boolean> {
  return url.startsWith('file:') && file.startsWith(join(await resolveRealPath(fileURLToPath(url)), sep));
}

async function assertOutsideVault(file: string, vault: Vault): Promise<void> {
  if (!(await isInsideVault(file, vault))) return;
  throw new UsageError(
    `the checkpoint ${file} is inside the copy, where the operator could forge it`,
    'Name a file in a folder that only you can write to.',
  );
}

async function assertSeparateFile(file: string, otherPaths: readonly string[]): Promise<void> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the path is then compared as it is
  const others = await Promise.all(otherPaths.map((path) => resolveRealPath(path).catch(() => path)));
  if (!others.includes(file)) return;

  throw new UsageError(
    `--checkpoint would overwrite ${file}, which another option names`,
    'Name a separate file, such as checkpoint.json.',
  );
}

/** The verification is valid without a checkpoint, so a failure is only a warning. */
async function tryWriteCheckpoint(
  { clock, report }: VaultContext,
  file: string,
  checkpoint: CopyCheckpoint,
  preservesContent: boolean,
): Promise<boolean> {
  const warn = (message: string): void => report({ type: 'warning', message });

  try {
    if (preservesContent) warn(`the earlier content of ${file} is kept in ${await preserveFile(file, clock.now())}`);
    await writeCopyCheckpoint(file, checkpoint);
    return true;
  } catch (error) {
    warn(`the checkpoint ${file} was not saved, so the next check repeats this one: ${getErrorMessage(error)}`);
    return false;
  }
}
