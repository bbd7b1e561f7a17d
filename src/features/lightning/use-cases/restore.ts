import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { BaseContext } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openVault, parseVaultLocation } from '../../shared/vaults.ts';
import { tryReadDatabaseVars } from '../database-vars.ts';
import { TargetAway } from '../errors.ts';
import { writeSettings } from '../plugin/settings.ts';
import { readSpoolReplicaPin, SPOOLS_FOLDER } from '../plugin/spool.ts';
import type { RestoreSourceName } from '../restore/decide.ts';
import {
  type LightningRestoreOptions,
  type Restored,
  type RestoreSource,
  restoreNewestDatabase,
} from '../restore/restore.ts';
import { readNewestEntry } from '../vault/log.ts';
import type { DatabaseRestore } from './json.ts';
import { type LocalNode, loadConfiguredNode, type NodeRequest } from './local-node.ts';
import { explainLostChannels, listStepsAfterRestore, UNCLEAN_STOP_WARNING } from './restore-steps.ts';
import { compareHsmSecretWithNodeId } from './secret.ts';

export interface DatabaseRestoreRequest extends NodeRequest, Pick<LightningRestoreOptions, 'makeRoom'> {
  /** The path or URL of the vault that the replica ships to. If given, it is checked for newer changes. */
  readonly vault?: string;
  /** The sources that the operator has declared lost. */
  readonly lost?: readonly RestoreSourceName[];
  /** The old node's `SPOOLS_FOLDER`. Default: next to the new database. */
  readonly spool?: string;
}

/** Restores the node's newest database, or nothing: an older one would lose the funds of its channels. */
export async function restoreDatabase(ctx: BaseContext, request: DatabaseRestoreRequest): Promise<DatabaseRestore> {
  const { args, vault, lost = [] } = request;
  const local = await loadConfiguredNode(ctx, args);
  const { folder, settings, database: to } = local;
  const spools = resolveSpoolsFolder(ctx, request.spool, settings.node);
  if (!lost.includes('replica')) assertSpoolMatchesReplicaPin(spools ?? join(dirname(to), SPOOLS_FOLDER), local);
  const result = await restoreNewestDatabase({
    connect: local.connect,
    others: vault === undefined ? [] : [await openVaultSource(ctx, vault, local)],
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

async function openVaultSource(ctx: BaseContext, url: string, { settings }: LocalNode): Promise<RestoreSource> {
  const vault = await openVault(parseVaultLocation(url, ctx.resolvePath('.')), { path: ctx.resolvePath });
  const location = { vault, node: settings.node, signedBy: settings.replica?.pin ?? '' };
  const readNewestVaultVersion = async () => {
    const entry = await readNewestEntry(location);
    // The user expects entries here, so an empty vault is the wrong vault.
    if (entry === undefined)
      throw new TargetAway(`${vault.url} has no change of ${settings.node}`, 'Check its address.');
    return entry.header.version ?? undefined;
  };
  return { place: 'vault', newest: readNewestVaultVersion };
}

function toRestoredDatabase(local: LocalNode, restored: Restored, lightningdArgs: readonly string[]): DatabaseRestore {
  const { version, size, sha256, lease, isStopped } = restored;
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
    warnings: isStopped ? [] : [UNCLEAN_STOP_WARNING],
    steps: listStepsAfterRestore(compareHsmSecretWithNodeId(local, nodeId), local.folder, lightningdArgs),
  };
}
