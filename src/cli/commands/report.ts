import { type Command, Option } from 'commander';
import { ConfigMissing } from '#config/missing.ts';
import { PERIOD_UNITS } from '#core/reports/period.ts';
import { type WriteReportRequest, WrittenReport, writeReport } from '#features/reports/report.ts';
import { VerifiedReport, verifyReportOffline, verifyReportWithVault } from '#features/reports/verify-report.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import { createBaseContext } from '../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { loadVaultContext } from '../context.ts';
import { PUBLIC_KEY_OPTION, VAULT_OPTION } from '../options/options.ts';
import { formatVerifiedReport, formatWrittenReport } from '../render/report.ts';
import { STATUS_CODES } from './status-codes.ts';

const RESULT_CODES = {
  met: { exit: 0, code: 'MET' },
  'not-met': { exit: 1, code: 'NOT_MET' },
  unknown: { exit: 3, code: 'UNKNOWN' },
} as const;

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--from <time>', 'the first day, or a time; default: 30 days before the end, or the first backup')
    .option('--to <time>', 'the last day, or a time; default: now')
    .addOption(new Option('--last <period>', 'the last complete period of the calendar').choices(PERIOD_UNITS))
    .option('--out <folder>', 'write the HTML, JSON and signature here; default: the working directory')
    .option('--store', 'also store them in the vault, under reports/')
    .option('--no-sign', 'do not sign, as with --vault')
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .action(act(runReport));
}

async function runReport(cli: CliContext, flags: WriteReportRequest & VaultAccess): Promise<CommandResult> {
  const data = await writeReport(await loadVaultContext(cli, flags), flags);
  return {
    ...RESULT_CODES[data.report.result],
    data,
    schema: WrittenReport,
    text: formatWrittenReport(data, cli.flags.verbose === true, cli.renderAdvice),
  };
}

/** An auditor has neither config nor vault, and needs only the key. */
function askForPublicKey(error: unknown): never {
  if (!(error instanceof ConfigMissing)) throw error;
  const remedy = 'Give the signer’s public key with --public-key FILE, or name the config with --config FILE.';
  throw new ConfigMissing(error.message, remedy, { cause: error.cause });
}

/** `verify --report`. With `--public-key` and no `--vault`, it reads only the report's files. */
export async function runVerifyReport(cli: CliContext, file: string, access: VaultAccess): Promise<CommandResult> {
  const { vault, publicKey } = access;
  const data =
    vault === undefined && publicKey !== undefined
      ? await verifyReportOffline(createBaseContext(cli), { file, publicKey })
      : await verifyReportWithVault(await loadVaultContext(cli, access).catch(askForPublicKey), file);
  return { ...STATUS_CODES[data.status], data, schema: VerifiedReport, text: formatVerifiedReport(data) };
}
