import { createReadStream, existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Vault } from '#core/vault.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { openVault, parseVaultLocation } from '#features/shared/vaults.ts';
import { computeStreamSha256 } from '#io/crypto/digest.ts';
import { tryReadDatabaseVars } from '../database-vars.ts';
import { OtherReplica, TargetAway } from '../errors.ts';
import { type PluginSettings, writeSettings } from '../plugin/settings.ts';
import { readSpoolReplicaPin, SPOOLS_FOLDER } from '../plugin/spool.ts';
import type { RestoreSourceName } from '../restore/decide.ts';
import {
  type LightningRestoreOptions,
  type Restored,
  type RestoreSource,
  restoreNewestDatabase,
} from '../restore/restore.ts';
import { readRuneKeys } from '../runes.ts';
import { unsealStoredRunes } from '../stored-runes.ts';
import { readNewestEntry } from '../vault/log.ts';
import { getShippedVaultUrl } from './backup-facts.ts';
import type { DatabaseRestore } from './json.ts';
import { type LocalNode, loadConfiguredNode, type NodeRequest } from './local-node.ts';
import { explainLostChannels, listStepsAfterRestore, UNCLEAN_STOP_WARNING } from './restore-steps.ts';
import { compareHsmSecretWithNodeId } from './secret.ts';

export interface DatabaseRestoreRequest extends NodeRequest, Pick<LightningRestoreOptions, 'makeRoom'> {
  /** The path or URL of the vault that the replica ships to. Default: the one that the replica names. */
  readonly vault?: string;
  /** The caller has compared the replica with that vault. */
  readonly isVaultCompared?: boolean;
  /** The sources that the operator has declared lost. */
  readonly lost?: readonly RestoreSourceName[];
  /** The old node's `SPOOLS_FOLDER`. Default: next to the new database. */
  readonly spool?: string;
}

/** Restores the node's newest database, or nothing: an older one would lose the funds of its channels. */
export async function restoreDatabase(ctx: BaseContext, request: DatabaseRestoreRequest): Promise<DatabaseRestore> {
  const { args, lost = [] } = request;
  const local = await loadConfiguredNode(ctx, args);
  const { folder, settings, database: to } = local;
  const spools = resolveSpoolsFolder(ctx, request.spool, settings.node);
  if (!lost.includes('replica')) assertSpoolMatchesReplicaPin(spools ?? join(dirname(to), SPOOLS_FOLDER), local);
  const result = await restoreNewestDatabase({
    connect: local.connect,
    others: await listVaultSources(ctx, local, request),
    lost,
    to,
    spools,
    makeRoom: request.makeRoom,
    saveLease: (lease) => writeSettings(folder, { ...settings, lease }),
  });
  if (result.kind === 'restored') return toRestoredDatabase(local, result, args);
  const { why } = result;
  if (result.kind === 'unknown') return { status: 'PLACE_AWAY', why, places: result.places };
  return { status: 'CLOSE_ONLY', why, directions: explainLostChannels(settings.node, why, args) };
}

function resolveSpoolsFolder(ctx: BaseContext, requestedPath: string | undefined, node: string): string | undefined {
  const folder = requestedPath === undefined ? undefined : ctx.resolvePath(requestedPath);
  if (folder !== undefined && !existsSync(join(folder, node)))
    throw new UsageError(`${folder} has no spool of ${node}`, `Name the folder \`${SPOOLS_FOLDER}\` of the old node.`);
  return folder;
}

/** Rejects a spool made for another replica: it could hide lost writes, or mark this replica as behind for good. */
function assertSpoolMatchesReplicaPin(spoolsFolder: string, { settings }: LocalNode): void {
  const folder = join(spoolsFolder, settings.node);
  const pin = readSpoolReplicaPin(folder);
  if (pin === undefined || settings.replica === undefined || pin === settings.replica.pin) return;
  throw new UsageError(
    `${folder} is the spool of a node whose replica has the pin ${pin}, not ${settings.replica.pin}`,
    'Name this node’s spool with --spool. If this is the one, restore from the replica with that pin. Only if lightningd was never started after you gave this replica a snapshot, restore without the spool.',
  );
}

/** The vault that the user has named, or else the one that the replica says that it ships to. */
async function listVaultSources(
  ctx: BaseContext,
  local: LocalNode,
  { vault: named, isVaultCompared = false, lost = [] }: DatabaseRestoreRequest,
): Promise<RestoreSource[]> {
  const isAsked = named === undefined && !isVaultCompared && !lost.includes('vault') && !lost.includes('replica');
  const address = isAsked ? await askForShippedVault(local) : named;
  if (address === undefined) return [];

  const vault = await openVault(parseVaultLocation(address, ctx.resolvePath('.')), { path: ctx.resolvePath });
  return [{ place: 'vault', newest: () => readShippedVersion(vault, local.settings) }];
}

async function askForShippedVault({ connect }: LocalNode): Promise<string | undefined> {
  try {
    await using replica = await connect();
    return getShippedVaultUrl(await replica.status());
  } catch (error) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the restore reports an unreachable replica
    if (error instanceof TargetAway || error instanceof OtherReplica) return undefined;
    throw error;
  }
}

/** The newest version that the node's replica has shipped to a vault. Rejects with `TargetAway` if it has no entry. */
export async function readShippedVersion(vault: Vault, { node, replica }: PluginSettings): Promise<number | undefined> {
  const entry = await readNewestEntry({ vault, node, signedBy: replica?.pin ?? '' });
  // Entries are expected here, so an empty vault is the wrong vault.
  if (entry === undefined) throw new TargetAway(`${vault.url} has no change of ${node}`, 'Check its address.');
  return entry.header.version ?? undefined;
}

async function toRestoredDatabase(
  local: LocalNode,
  restored: Restored,
  lightningdArgs: readonly string[],
): Promise<DatabaseRestore> {
  const { version, lease, isStopped } = restored;
  const runes = unsealStoredRunes(local.database, readRuneKeys(local.folder, local.settings.key));
  const size = runes.isChanged ? statSync(local.database).size : restored.size;
  const sha256 = runes.isChanged ? await computeStreamSha256(createReadStream(local.database)) : restored.sha256;

  const nodeId = tryReadDatabaseVars(local.database)?.nodeId;
  return {
    status: 'RESTORED',
    node: local.settings.node,
    nodeId: nodeId ?? null,
    file: local.database,
    version,
    size,
    sha256,
    lease,
    isStopped,
    warnings: isStopped ? runes.warnings : [UNCLEAN_STOP_WARNING, ...runes.warnings],
    steps: listStepsAfterRestore(compareHsmSecretWithNodeId(local, nodeId), local.folder, lightningdArgs),
  };
}
