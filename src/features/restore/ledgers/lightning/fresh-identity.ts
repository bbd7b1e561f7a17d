import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { getErrorMessage } from '../../../../core/errors.ts';
import { deriveNodeId } from '../../../../protocols/lightning/secret.ts';
import { tryReadDatabaseVars } from '../../../lightning/database-vars.ts';
import { getDatabasePath } from '../../../lightning/plugin/lightningd-config.ts';
import { FileExists } from '../../../shared/new-file.ts';
import type { Run } from '../../contracts/recovery.ts';
import { assertMaySetAside } from '../../shared/fresh-identity.ts';
import { readPart } from '../../steps/wallet.ts';
import { getNodeId, type LightningTarget, readConfig } from './target.ts';

/**
 * The files that a start in an empty folder has made, once a person has agreed to set them aside. The secret is last, so
 * that an interrupted move is found again.
 */
export async function confirmFreshFiles(run: Run, target: LightningTarget): Promise<string[]> {
  // In a test, the stored config may name the live node's database.
  if (run.root !== undefined) return [];
  const secret = join(target.folder, 'hsm_secret');
  const database = getDatabasePath(await readConfig(run, target));
  const secretOwner = await findOtherOwner(run, target, secret);
  const databaseOwner = tryReadDatabaseVars(database)?.nodeId;
  const isOwnDatabase = databaseOwner !== undefined && databaseOwner === getNodeId(target);
  const stranger = secretOwner ?? (isOwnDatabase ? undefined : databaseOwner);
  if (stranger === undefined) return [];
  const found = `${secretOwner === undefined ? database : secret} is not that of the backup, but of ${stranger}`;
  if (!isOwnDatabase && hasChannels(database))
    throw new FileExists(`${found}, which has channels`, 'Name an empty `folder` in the config, and run this again.');
  await assertMaySetAside(found, run.maySetAside);
  const data = isOwnDatabase ? [] : [join(target.folder, 'emergency.recover'), database];
  return secretOwner === undefined ? data : [...data, secret];
}

async function findOtherOwner(run: Run, target: LightningTarget, secret: string): Promise<string | undefined> {
  if (!existsSync(secret)) return undefined;
  const bytes = await readFile(secret).catch((cause: unknown) => {
    throw new FileExists(getErrorMessage(cause), 'Run this as the user of lightningd.', { cause });
  });
  const id = deriveNodeId(bytes) ?? 'an unknown node';
  return id === getNodeId(target) || bytes.equals(await readPart(run, target, 'hsm-secret')) ? undefined : id;
}

function hasChannels(file: string): boolean {
  try {
    using database = new DatabaseSync(file, { readOnly: true });
    return database.prepare('SELECT 1 FROM channels').get() !== undefined;
  } catch {
    // A person is still asked, and the file is kept.
    return false;
  }
}
