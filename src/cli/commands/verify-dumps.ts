import { DumpsJson, toDumpsJson } from '#features/verify/dumps-json.ts';
import { verifyDumpFilesRestorableTogether } from '#ledgers/canton/checks/verify-dumps.ts';
import { createBaseContext } from '../base-context.ts';
import type { CliContext, CommandResult } from '../command.ts';
import { formatDumpsResult } from '../render/sets/dumps.ts';
import { STATUS_CODES } from './status-codes.ts';

/** `verify --dumps`. */
export async function runVerifyDumps(cli: CliContext, files: readonly string[]): Promise<CommandResult> {
  const result = await verifyDumpFilesRestorableTogether(createBaseContext(cli), files);
  return {
    ...STATUS_CODES[result.status],
    ...(result.status === 'proven' && { code: 'ORDERED' }),
    data: toDumpsJson(result),
    schema: DumpsJson,
    text: formatDumpsResult(result, cli.renderAdvice),
  };
}
