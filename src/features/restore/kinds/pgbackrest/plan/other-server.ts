import { formatIsoSeconds, formatSetId } from '#core/names.ts';
import { listComponentRestores } from '#core/restore/restore-log.ts';
import {
  type ArchivingServer,
  continuesBackup,
  getCreationTime,
  isFilledByRestore,
  precedesBackup,
} from '#core/restore/server-lineage.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getReadingIfKnown } from '#core/sets/positions.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { readUnlessVaultLost } from '#features/restore/shared/unread.ts';
import { type ConfiguredPart, listConfiguredDatabasesWithInvariants } from '#features/restore/survey/parts.ts';
import type { Context } from '#features/shared/context.ts';
import type { Archive } from '#io/postgres/wal/archive.ts';
import type { Stanza } from '#io/postgres/wal/backrest.ts';
import { readIfCited } from '#vault/logs/documents.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { findNewestManifest, readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { findPgBackRestConfig, getServerKey } from './servers.ts';

/** Why the archive cannot restore the databases of its stanza: nothing ties its server to their backups. */
export async function explainOtherServer(
  ctx: Context,
  stanza: Stanza,
  archive: Archive,
  time: number | 'latest',
): Promise<string | undefined> {
  const { server } = archive;
  if (server === undefined) return undefined;

  // A log takes all of them back, and a recovery may have filled a new server with only some.
  const parts = listConfiguredDatabasesWithInvariants(ctx).filter(({ config, component }) => {
    const own = findPgBackRestConfig(config.components, component);
    return own !== undefined && getServerKey(own) === getServerKey(stanza);
  });

  for (const part of parts) {
    // The log restores a server without the vault, which may have been lost with it.
    const read = async () => findUntiedBackup(await ctx.openVault(), part, archive, time);
    const backup = await readUnlessVaultLost(ctx.openVault, read);
    if (backup === undefined) continue;

    const other = `another server than ${formatSetId(backup.node, backup.seq)}, created at ${formatIsoSeconds(getCreationTime(server))}`;
    const choice = `--at ${time === 'latest' ? time : formatIsoSeconds(time)} --timeline ${part.id}=${archive.timeline}`;
    return `the archived log of ${part.id} may lack its data, because it is of ${other}. If you have moved the data to that server yourself, add \`${choice}\``;
  }
  return undefined;
}

/** The backup that shows the part on another server than the archive's. */
async function findUntiedBackup(
  vault: Vault,
  part: ConfiguredPart,
  { server, to }: Archive,
  time: number | 'latest',
): Promise<Manifest | undefined> {
  if (server === undefined || (await hasStayedOnServer(vault, part, server))) return undefined;

  const isTied = async (backup: Manifest | undefined): Promise<boolean> => {
    if (backup === undefined || continuesBackup(server, backup, part.component)) return true;
    if (precedesBackup(server, to, backup, part.component)) return true;

    const restores = listComponentRestores(part.component, await readRestoreLog(vault, part.node));
    return isFilledByRestore(server, to, backup, restores);
  };

  const newest = await findBackupWithData(vault, part, Number.POSITIVE_INFINITY);
  if (await isTied(newest)) return undefined;

  // The node may have moved to its present server only after that time.
  const isEarlier = time !== 'latest' && newest !== undefined && time < Date.parse(newest.sealedAt);
  return isEarlier && (await isTied(await findBackupWithData(vault, part, time))) ? undefined : newest;
}

/** Limits the requests for a database whose positions no backup could read. */
const MAX_BACKUPS_WITHOUT_DATA = 50;

/** Whether the backups that a search for data would read begin and end on this server, so that it is needless. */
async function hasStayedOnServer(vault: Vault, part: ConfiguredPart, server: ArchivingServer): Promise<boolean> {
  const newest = await findNewestManifest(vault, part.node);
  if (newest === undefined) return true;
  if (!continuesBackup(server, newest, part.component)) return false;

  const upTo = Math.max(1, newest.seq - MAX_BACKUPS_WITHOUT_DATA + 1);
  const { value: oldest } = await readManifestsNewestFirst(vault, part.node, [], upTo).next();
  return oldest !== undefined && continuesBackup(server, oldest.value, part.component);
}

/** The newest backup up to `time` that has a position of the part, because the schedule also backs up an empty server. */
async function findBackupWithData(
  vault: Vault,
  { node, component }: ConfiguredPart,
  time: number,
): Promise<Manifest | undefined> {
  const passed: Manifest[] = [];
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    if (Date.parse(value.sealedAt) > time) continue;

    const end = value.components.find((each) => each.component === component)?.end;
    if (end === undefined) break;

    const reading = getReadingIfKnown((await readIfCited(vault, end, EndReceipt))?.reading);
    if (reading !== undefined && (reading.identity !== null || reading.counters.length > 0)) return value;
    if (passed.push(value) === MAX_BACKUPS_WITHOUT_DATA) break;
  }
  return passed[0];
}
