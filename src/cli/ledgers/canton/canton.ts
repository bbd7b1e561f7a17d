import type { Command } from 'commander';
import { ConfigMissing } from '#config/missing.ts';
import { parseUserTime } from '#core/time/parse-time.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { type ExportRequest, exportParticipant } from '#ledgers/canton/export/export.ts';
import { CantonExportJson, type ExportResult } from '#ledgers/canton/export/json.ts';
import { type ExportContext, OWN_DATABASE } from '#ledgers/canton/export/source.ts';
import {
  CantonCommitmentsJson,
  type CommitmentsRequest,
  type CommitmentsResult,
  checkCommitments,
} from '#ledgers/canton/import/commitments.ts';
import { CantonImportJson, type ImportResult } from '#ledgers/canton/import/json.ts';
import { type ImportRequest, prepareImport } from '#ledgers/canton/import/prepare.ts';
import { createBaseContext } from '../../base-context.ts';
import { type CliContext, type CommandResult, DEFAULT_CONFIG, type HandlerFactory } from '../../command.ts';
import { loadRestoreVaultContext } from '../../commands/restore/context.ts';
import { loadContext } from '../../context.ts';
import { formatExport } from './render/export.ts';
import { formatCommitments, formatImport } from './render/import.ts';

interface ExportFlags extends Omit<ExportRequest, 'parties' | 'neverRanAfter' | 'copyUrl'>, VaultAccess {
  readonly party?: readonly string[];
  readonly neverRanAfter?: string;
  readonly fromEnv?: string;
}

interface ImportFlags extends Omit<ImportRequest, 'export' | 'copyUrl'> {
  readonly fromEnv?: string;
}

interface CommitmentsFlags extends Omit<CommitmentsRequest, 'since'> {
  readonly since: string;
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
  command
    .command('prepare-import')
    .description('write the hashes that external parties sign, and a console script that moves an export’s parties')
    .argument('<export>', 'the folder that `canton export` has written')
    .requiredOption('--to <folder>', 'the new folder for the script, its unencrypted files, and the hashes')
    .option('--signatures <file...>', 'the owners’ signatures; a party without them is left out')
    .option('--from <dump>', 'a dump of the new participant; default: its database in the config')
    .option('--from-env <name>', 'the environment variable with the address of the new participant’s database')
    .option('--scan <url>', 'on Splice: the Scan that has the parties’ coins; default: `scan` in the config')
    .option('--node <name>', 'the new participant’s node, if several have a participant')
    .option('--component <name>', 'the new participant, if the node has several')
    .action(act<ImportFlags>(runPrepareImport));
  command
    .command('commitments')
    .description('check that a participant’s counterparties agree on the contracts that they share with it')
    .requiredOption('--since <time>', 'count only later periods; the script of an import prints this time')
    .option('--except <participant...>', 'ids of participants that cannot answer, such as the old one')
    .option('--node <name>', 'the node, if several have a participant')
    .option('--component <name>', 'the participant, if the node has several')
    .action(act<CommitmentsFlags>(runCommitments));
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

async function runPrepareImport(
  cli: CliContext,
  { fromEnv, ...flags }: ImportFlags,
  [folder = '']: readonly string[],
): Promise<CommandResult> {
  const copyUrl = fromEnv === undefined ? undefined : requireVariable(cli, fromEnv);
  const from = flags.from ?? (fromEnv === undefined ? OWN_DATABASE : undefined);

  const ctx = await loadExportContext(cli, { from, ...(fromEnv !== undefined && { fromEnv }) });
  const result = await prepareImport(ctx, { ...flags, from, copyUrl, export: folder });
  const text = formatImport(result, cli.renderAdvice);
  return { ...judgeImport(result), data: result, schema: CantonImportJson, text };
}

function judgeImport({ wrongSignatures, leftOut }: ImportResult): Pick<CommandResult, 'exit' | 'code'> {
  if (wrongSignatures.length > 0) return { exit: 1, code: 'WRONG_SIGNATURES' };
  if (leftOut.some(({ reason }) => reason === 'no-coins')) return { exit: 1, code: 'COINS_MISSING' };
  return { exit: 0, code: 'PREPARED' };
}

async function runCommitments(cli: CliContext, flags: CommitmentsFlags): Promise<CommandResult> {
  const ctx = await loadContext(cli);
  const since = parseUserTime(flags.since, ctx.config.timeZone);
  if ('wrong' in since) throw new UsageError(since.wrong, since.write ?? 'Write it as 2026-11-21T08:00:00Z.');

  const result = await checkCommitments(ctx, { ...flags, since: since.instant });
  const text = formatCommitments(result, cli.renderAdvice);
  return { ...judgeCommitments(result), data: result, schema: CantonCommitmentsJson, text };
}

/** Without any answer, nothing shows that the contracts are right. */
function judgeCommitments({ agree, disagree, unanswered }: CommitmentsResult): Pick<CommandResult, 'exit' | 'code'> {
  if (disagree > 0) return { exit: 1, code: 'COMMITMENTS_DIFFER' };
  return agree > 0 && unanswered === 0 ? { exit: 0, code: 'COMMITMENTS_MATCH' } : { exit: 3, code: 'UNANSWERED' };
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
