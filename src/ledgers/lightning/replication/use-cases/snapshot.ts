import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { getErrorMessage, LedgerholdError, tryOrUndefined } from '#core/errors.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { translateDiskFailure } from '#io/system/file-errors.ts';
import { UNFINISHED_SUFFIX } from '#io/system/replace-file.ts';
import { queryDatabaseVars } from '../database-vars.ts';
import { assertNodeStopped } from '../node-running.ts';
import { hasHotJournal } from '../read-database.ts';
import { DatabaseUnusable, withLockedDatabase } from '../restore/locked-database.ts';
import { type RuneKeys, readRuneKeys } from '../runes.ts';
import { copyWithJournal, formatFileTime } from '../start/local-database.ts';
import { copyWithSealedRunes, queryRunes } from '../stored-runes.ts';
import { loadConfiguredNode, type NodeRequest } from './local-node.ts';
import { WAIT_FOR_PEERS_STEP } from './restore-steps.ts';

export interface UploadedSnapshot {
  readonly node: string;
  /** The database file. */
  readonly file: string;
  readonly version: number;
}

/** Sends the complete database of the stopped node to its replica. Rejects with `NodeRuns` if lightningd is running. */
export async function uploadStoppedNodeDatabase(ctx: BaseContext, { args }: NodeRequest): Promise<UploadedSnapshot> {
  const { folder, options, settings, database: file, connect } = await loadConfiguredNode(ctx, args);
  await assertNodeStopped({ folder, options });
  if (hasHotJournal(file)) {
    const kept = `${file}.old-${formatFileTime(ctx.clock.now())}`;
    await copyWithJournal(file, kept);
    const message = `${file} was not closed cleanly, so its last commit, which a peer may have seen, is undone. A copy from before is ${kept}. ${WAIT_FOR_PEERS_STEP}`;
    ctx.report({ type: 'warning', message });
  }
  const version = await withLockedDatabase(file, async (database) => {
    await using replica = await connect(settings.lease);
    // Report first, so that the replica knows of this version even if the upload fails.
    await replica.report(tryOrUndefined(() => queryDatabaseVars(database)) ?? {});

    const work = `${file}-snapshot${UNFINISHED_SUFFIX}`;
    try {
      const upload = await prepareUpload(database, file, work, readRuneKeys(folder, settings.key));
      return await replica.upload(upload);
    } finally {
      await rm(work, { recursive: true, force: true });
    }
  });
  return { node: settings.node, file, version };
}

/** Resolves to the file to send: the database itself, or a copy in the folder `work` if it has runes to seal. */
async function prepareUpload(database: DatabaseSync, file: string, work: string, keys: RuneKeys): Promise<string> {
  try {
    if (queryRunes(database).length === 0) return file;

    await rm(work, { recursive: true, force: true });
    await mkdir(work, { mode: 0o700 });
    const copy = join(work, 'sealed');
    copyWithSealedRunes(file, copy, keys);
    return copy;
  } catch (cause) {
    const error = translateDiskFailure(cause);
    throw error instanceof LedgerholdError ? error : new DatabaseUnusable(file, getErrorMessage(cause));
  }
}
