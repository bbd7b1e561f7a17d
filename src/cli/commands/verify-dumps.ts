import { UsageError } from '../../features/shared/usage-error.ts';
import { DumpsJson, toDumpsJson } from '../../features/verify/dumps-json.ts';
import { verifyDumpFilesRestorableTogether } from '../../features/verify/verify-dumps.ts';
import { createBaseContext } from '../base-context.ts';
import type { CliContext, CommandResult } from '../command.ts';
import { formatDumpsResult } from '../render/sets/dumps.ts';
import { STATUS_CODES } from '../status-codes.ts';

/** `verify --dumps`. `otherFlags` and `sets` are the rest of the command line, which must be empty. */
export async function runVerifyDumps(
  cli: CliContext,
  files: readonly string[],
  otherFlags: object,
  sets: readonly string[],
): Promise<CommandResult> {
  // Commander sets `chainFiles` if `--no-chain-files` is absent.
  const isFlagSetByUser = ([name, value]: [string, unknown]) => !(name === 'chainFiles' && value === true);
  if (sets.length > 0 || Object.entries(otherFlags).some(isFlagSetByUser)) {
    throw new UsageError('--dumps cannot be used with backups or other options of verify', 'Give only the files.');
  }
  const result = await verifyDumpFilesRestorableTogether(createBaseContext(cli), { files });
  return {
    ...STATUS_CODES[result.status],
    ...(result.status === 'proven' && { code: 'ORDERED' }),
    data: toDumpsJson(result),
    schema: DumpsJson,
    text: formatDumpsResult(result),
  };
}
