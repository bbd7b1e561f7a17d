import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Command, Option } from 'commander';
import {
  formatLightningdArgs,
  LIGHTNINGD_ARGUMENTS,
  type OwnReplica,
  replicaOf,
} from '../../../features/lightning/commands/node.ts';
import { compareSecret } from '../../../features/lightning/commands/secret.ts';
import { readDatabaseVars } from '../../../features/lightning/database-vars.ts';
import { TargetAway } from '../../../features/lightning/errors.ts';
import { writeSettings } from '../../../features/lightning/plugin/settings.ts';
import { readSpoolReplica, SPOOLS_FOLDER } from '../../../features/lightning/plugin/spool.ts';
import { RESTORE_SOURCES, type RestoreSourceName } from '../../../features/lightning/restore/decide.ts';
import { type Restored, type RestoreSource, restoreNewest } from '../../../features/lightning/restore/restore.ts';
import { readNewestEntry } from '../../../features/lightning/vault/log.ts';
import { resolveUserPath } from '../../../features/shared/paths.ts';
import { UsageError } from '../../../features/shared/usage-error.ts';
import { VAULT_OPTION, type VaultFlag, vaultMeant } from '../../../features/shared/vaults.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { closeOnly } from '../../render/lightning/close-only.ts';
import { formatRestored } from '../../render/lightning/restored.ts';

interface Options extends VaultFlag {
  readonly lost?: readonly RestoreSourceName[];
  readonly spool?: string;
}

export function restoreVerb(command: Command, act: HandlerFactory): void {
  command
    .description('the newest database on a new machine, or nothing: an older one would lose the funds of its channels')
    .option(VAULT_OPTION[0], 'the vault that `ship` fills: it is asked, too')
    .option(
      '--spool <folder>',
      'the `ledgerhold-spool` of a node that could go on alone, as it is now (default: beside the new database)',
    )
    .addOption(
      new Option('--lost <place...>', 'give up a place that does not answer any more').choices(RESTORE_SOURCES),
    )
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act<Options>(restore));
}

async function restore(shell: CliContext, options: Options, args: readonly string[]): Promise<CommandResult> {
  const own = await replicaOf(shell, args);
  const { folder, settings, database: to } = own;
  const spools = spoolsMeant(shell, options, settings.node);
  if (options.lost?.includes('replica') !== true) assertOwnSpool(spools ?? join(dirname(to), SPOOLS_FOLDER), own);
  const result = await restoreNewest({
    connect: own.connect,
    others: options.vault === undefined ? [] : [await vaultPlace(shell, options, own)],
    lost: options.lost ?? [],
    to,
    spools,
    saveLease: (lease) => writeSettings(folder, { ...settings, lease }),
  });
  if (result.kind === 'restored') return restored(own, result, args);
  const { kind, why } = result;
  if (kind === 'gone') {
    const text = closeOnly(settings.node, why, folder, args);
    return { exit: 5, code: 'CLOSE_ONLY', data: { why, directions: text }, text };
  }
  const text = [
    `Nothing was restored: ${why}.`,
    'It may have a newer state, and an older one would lose the funds of the channels.',
    'Make it reachable, and run this again. Only if it is lost for good:',
    `  ledgerhold lightning restore --lost ${result.places.join(' ')}${formatLightningdArgs(args)}`,
  ];
  return { exit: 3, code: 'PLACE_AWAY', data: { why, places: result.places }, text };
}

function spoolsMeant(shell: CliContext, { spool }: Options, node: string): string | undefined {
  const folder = spool === undefined ? undefined : resolveUserPath(shell.cwd, spool);
  if (folder !== undefined && !existsSync(join(folder, node)))
    throw new UsageError(`${folder} has no spool of ${node}`, `Name the folder \`${SPOOLS_FOLDER}\` of the old node.`);
  return folder;
}

/** Another node's spool would hide that this node's is missing, or make the replica believe for good that it is behind. */
function assertOwnSpool(spools: string, { settings }: OwnReplica): void {
  const folder = join(spools, settings.node);
  const pin = readSpoolReplica(folder);
  if (pin === undefined || settings.replica === undefined || pin === settings.replica.pin) return;
  throw new UsageError(
    `${folder} is the spool of a node whose replica has the pin ${pin}, not ${settings.replica.pin}`,
    'Name this node’s spool with --spool. If this is the one, restore from the replica with that pin. Only if lightningd was never started after you gave this replica a snapshot, restore without the spool.',
  );
}

async function vaultPlace(shell: CliContext, options: VaultFlag, { settings }: OwnReplica): Promise<RestoreSource> {
  const vault = await vaultMeant(shell, options);
  const place = { vault, node: settings.node, signedBy: settings.replica?.pin ?? '' };
  const newest = async () => {
    const entry = await readNewestEntry(place);
    // It is named, so it must have something: an empty one is the wrong one.
    if (entry === undefined)
      throw new TargetAway(`${vault.url} has no change of ${settings.node}`, 'Check its address.');
    return entry.header.version ?? undefined;
  };
  return { place: 'vault', newest };
}

function restored(own: OwnReplica, result: Restored, args: readonly string[]): CommandResult {
  const { folder, database: file } = own;
  const { node } = own.settings;
  const { version, size, sha256, lease, isStopped } = result;
  const nodeId = readDatabaseVars(file)?.nodeId;
  const secret = compareSecret(own, nodeId);
  const { text, warnings, steps } = formatRestored({ node, nodeId, folder, file, secret, args }, result);
  return {
    exit: 0,
    code: 'RESTORED',
    data: { node, nodeId: nodeId ?? null, file, version, size, sha256, lease, isStopped, warnings, steps },
    text,
  };
}
