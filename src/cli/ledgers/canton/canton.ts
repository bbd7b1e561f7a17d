import type { Command } from 'commander';
import { ConfigMissing } from '#config/missing.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { type ExportRequest, exportParticipant } from '#ledgers/canton/export/export.ts';
import { CantonExportJson, type ExportResult } from '#ledgers/canton/export/json.ts';
import { type ExportContext, OWN_DATABASE } from '#ledgers/canton/export/source.ts';
import { createBaseContext } from '../../base-context.ts';
import { type CliContext, type CommandResult, DEFAULT_CONFIG, type HandlerFactory } from '../../command.ts';
import { loadRestoreVaultContext } from '../../commands/restore/context.ts';
import { formatExport } from './render/export.ts';

interface ExportFlags extends Omit<ExportRequest, 'parties' | 'neverRanAfter' | 'copyUrl'>, VaultAccess {
  readonly party?: readonly string[];
  readonly neverRanAfter?: string;
  readonly fromEnv?: string;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .command('export')
    .description('show a participant’s parties and contracts, and write the files that a new participant imports')
    .option('--to <folder>', 'the new folder for the unencrypted files; without it, only the summary is shown')
    .option('--from <dump>', 'a dump, or `database` for the participant’s own; default: the newest good backup')
    .option('--from-env <name>', 'the environment variable with the address of a restored copy')
    .option('--set <set>', 'node/number, a number, or a scheduled time, for another backup')
    .option('--never-ran-after <offset>', 'state that the participant never ran after this offset; this is recorded')
    .option('--party <party...>', 'export only these parties: their ids, or the parts before ::')
    .option('--include-coins', 'also export the contracts that a recovered Splice validator imports by itself')
    .option('--node <name>', 'the node, if several have a participant')
    .option('--component <name>', 'the participant, if the node has several')
    .option('--identity <file>', 'age identity file to decrypt with, or `kms` for data encrypted by AWS KMS')
    .option('--vault <url>', 'the vault, if there is no config')
    .option('--public-key <file...>', 'PEM file or fingerprint of each trusted signing key; default: the config’s')
    .action(act<ExportFlags>(runExport));
}

async function runExport(cli: CliContext, flags: ExportFlags): Promise<CommandResult> {
  const { party: parties, neverRanAfter, fromEnv, ...request } = flags;
  const stated = neverRanAfter === undefined ? undefined : parseOffset(neverRanAfter);
  const copyUrl = fromEnv === undefined ? undefined : requireVariable(cli, fromEnv);

  const ctx = await loadExportContext(cli, flags);
  const result = await exportParticipant(ctx, { ...request, parties, copyUrl, neverRanAfter: stated });
  const isRequested = flags.to !== undefined;
  const text = formatExport(result, isRequested, cli.renderAdvice);
  return { ...toOutcome(result, isRequested), data: result, schema: CantonExportJson, text };
}

function toOutcome(result: ExportResult, isRequested: boolean): Pick<CommandResult, 'exit' | 'code'> {
  if (result.inconsistencies.length > 0) return { exit: 1, code: 'TABLES_INCONSISTENT' };
  if (!isRequested) return { exit: 0, code: 'SUMMARIZED' };
  return result.files === undefined ? { exit: 5, code: 'EXPORT_REFUSED' } : { exit: 0, code: 'EXPORTED' };
}

/** A dump or a copy needs no config, but a config that was named must exist. */
async function loadExportContext(cli: CliContext, flags: ExportFlags): Promise<ExportContext> {
  try {
    return await loadRestoreVaultContext(cli, flags);
  } catch (error) {
    const needsConfig = (flags.from ?? flags.fromEnv) === undefined || flags.from === OWN_DATABASE;
    if (!(error instanceof ConfigMissing) || needsConfig || cli.flags.config !== DEFAULT_CONFIG) throw error;
    return createBaseContext(cli);
  }
}

function parseOffset(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new UsageError(`--never-ran-after ${text} is not an offset`, 'Give the offset that the summary shows.');
}

function requireVariable({ env }: CliContext, name: string): string {
  const value = env[name];
  if (value !== undefined && value !== '') return value;
  // The name is not shown, because it may be an address with its password.
  throw new UsageError('the variable of --from-env is not set', 'Set it to a postgres:// address, and give its name.');
}
