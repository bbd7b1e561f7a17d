import { chmod, link, mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { getErrorCode } from '#core/errors.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { openDecryption } from '#features/shared/decryption.ts';
import type { Json } from '#features/shared/json.ts';
import { FileExists, FileNotWritten } from '#features/shared/system/new-file.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { openVault, parseVaultLocation } from '#features/shared/vaults.ts';
import { renameTablesForInspection } from '../restore/readable.ts';
import { readNewestEntry } from '../vault/log.ts';
import { rebuildFromVault } from '../vault/rebuild.ts';

export interface RecordsRequest {
  readonly node: string;
  /** The path or URL of the vault that the replica ships to. */
  readonly vault: string;
  /** The age identity file. */
  readonly identity: string;
  /** The new database file. */
  readonly to: string;
}

export const RecordsJson = z.object({
  node: z.string(),
  file: z.string(),
  version: z.int(),
  /** When the exported database version was uploaded to the vault. */
  at: z.string(),
  /** The new names of the tables that have rows. */
  tables: z.array(z.string()),
});
export type ExportedRecords = Json<typeof RecordsJson>;

/** Rebuilds a node's database from the vault for inspection. Renames its tables, so that lightningd cannot use it. */
export async function exportDatabaseForInspection(
  ctx: BaseContext,
  { node, identity, ...request }: RecordsRequest,
): Promise<ExportedRecords> {
  const vault = await openVault(parseVaultLocation(request.vault, ctx.resolvePath('.')), { path: ctx.resolvePath });
  const decrypt = await openDecryption(ctx, identity);
  const newest = await readNewestEntry({ vault, node });
  if (newest === undefined || decrypt === undefined)
    throw new UsageError(`${vault.url} has no change of ${node}`, 'Check --vault and --node.');
  const to = ctx.resolvePath(request.to);
  // A private folder, because the database and its parts are decrypted here.
  const folder = `${to}.unfinished`;
  await mkdir(folder, { mode: 0o700 }).catch(createWriteErrorThrower(to));
  try {
    const database = join(folder, 'database');
    const version = await rebuildFromVault({ vault, node, decrypt, newest, to: database });
    const tables = renameTablesForInspection(database);
    await chmod(database, 0o600);
    // Unlike a rename, this never replaces a file.
    await link(database, to).catch(createWriteErrorThrower(to));
    return { node, file: to, version, at: newest.header.at, tables };
  } finally {
    await rm(folder, { recursive: true });
  }
}

const createWriteErrorThrower = (file: string) => (cause: unknown) => {
  if (getErrorCode(cause) === 'EEXIST') throw new FileExists(`${file} exists already`, 'Give another name.');
  throw new FileNotWritten(`${file} cannot be written`, `Check ${dirname(file)}.`, { cause });
};
