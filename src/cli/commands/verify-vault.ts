import type { VaultAccess } from '#features/shared/context.ts';
import { warnIfNotRecorded } from '#features/shared/evidence/recording.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { toVerifyJson, VerifyJson } from '#features/verify/backups-json.ts';
import { withStaleChains } from '#features/verify/stale-copy.ts';
import {
  type VerifyMode,
  type VerifyRequest,
  type VerifyResult,
  verifyBackups,
} from '#features/verify/verify-backups.ts';
import type { CliContext, CommandResult } from '../command.ts';
import { loadVaultContext } from '../context.ts';
import { createFileProgressTracker } from '../render/chain/verify-progress.ts';
import { formatVerifyDetails, formatVerifyResult } from '../render/verify.ts';
import { STATUS_CODES } from './status-codes.ts';

export interface VerifyFlags extends VaultAccess, Omit<VerifyRequest, 'sets' | 'mode' | 'trackFiles'> {
  readonly ended?: readonly string[];
  readonly all?: boolean;
  readonly quick?: boolean;
  readonly deep?: boolean;
  readonly chainFiles?: boolean;
}

/** The JSON result code of a successful verification, by mode. The code tells scripts how much data was read. */
const SUCCESS_CODES: Readonly<Record<VerifyMode, string>> = {
  structure: 'STRUCTURE_ONLY',
  'without-chain-files': 'WITHOUT_CHAIN_FILES',
  bytes: 'PROVEN',
  deep: 'PROVEN_DEEP',
};

export async function runVerify(cli: CliContext, flags: VerifyFlags, sets: readonly string[]): Promise<CommandResult> {
  assertValidFlags(flags, sets);
  assertCheckpointAllowed(flags, sets);
  const ctx = await loadVaultContext(cli, flags);
  const result = await verifyBackups(ctx, {
    ...toVerifyRequest(flags, sets),
    trackFiles: createFileProgressTracker(cli),
  });
  warnIfNotRecorded(ctx, result.recorded);
  // Only a repeated check of a copy asks for its age: after the operator is lost, an old copy must still verify.
  const isWatching = flags.vault !== undefined && flags.remember !== undefined;
  return toVerifyCommandResult(cli, isWatching ? await withStaleChains(ctx, result, flags.ended) : result);
}

export function toVerifyCommandResult(cli: CliContext, result: VerifyResult): CommandResult {
  const { status } = result.report;
  return {
    ...STATUS_CODES[status],
    ...(status === 'proven' && { code: SUCCESS_CODES[result.mode] }),
    data: toVerifyJson(result),
    schema: VerifyJson,
    text: formatVerifyResult(result, cli.renderAdvice),
    details: formatVerifyDetails(result),
  };
}

function assertValidFlags(flags: VerifyFlags, sets: readonly string[]): void {
  const { all, quick, deep, chainFiles, genesis, expectHead } = flags;
  if (genesis !== undefined && (quick === true || chainFiles === false || sets.length > 0)) {
    const remedy = 'Leave these out: seals are verified from the first block on.';
    throw new UsageError('--genesis cannot be used with --quick, --no-chain-files or named backups', remedy);
  }
  if (quick === true && deep === true) {
    throw new UsageError('--quick and --deep cannot be used together', 'Choose one.');
  }
  if (chainFiles === false && (quick === true || deep === true)) {
    throw new UsageError('--no-chain-files cannot be used with --quick or --deep', 'Choose one.');
  }
  if (all === true && sets.length > 0) {
    throw new UsageError('--all cannot be used with named backups', 'Name backups, or give --all.');
  }
  if (expectHead !== undefined && !/^[0-9a-f]{64}$/.test(expectHead)) {
    const remedy = 'Give the 64 hexadecimal digits that an earlier `ledgerhold verify --verbose` printed as head.';
    throw new UsageError(`"${expectHead}" is not the digest of a manifest`, remedy);
  }
}

function assertCheckpointAllowed({ checkpoint, quick, deep }: VerifyFlags, sets: readonly string[]): void {
  const hasOtherScope = quick === true || deep === true || sets.length > 0;
  if (typeof checkpoint === 'string' && hasOtherScope) {
    throw new UsageError('--checkpoint cannot be used with --quick, --deep or named backups', 'Choose one.');
  }
}

function toVerifyRequest(
  { all, quick, deep, chainFiles, ...rest }: VerifyFlags,
  sets: readonly string[],
): VerifyRequest {
  const impliesAll = rest.genesis !== undefined || typeof rest.checkpoint === 'string';
  const unnamed = all === true || impliesAll ? 'all' : 'newest';
  const shallow = quick === true ? 'structure' : chainFiles === false ? 'without-chain-files' : 'bytes';
  return { ...rest, sets: sets.length > 0 ? sets : unnamed, mode: deep === true ? 'deep' : shallow };
}
