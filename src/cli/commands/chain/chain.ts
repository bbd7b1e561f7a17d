import { type Command, Option } from 'commander';
import { UsageError } from '#features/shared/usage-error.ts';
import { ChainFilesJson, toChainFilesJson } from '#features/verify/chain-files-json.ts';
import { type ChainFilesRequest, verifyChainFiles } from '#features/verify/verify-chain-files.ts';
import { HASH_RULES } from '#protocols/ethereum/blocks/hash-rules.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { formatChainVerificationReport } from '../../render/chain/verify.ts';
import { createFileProgressTracker } from '../../render/chain/verify-progress.ts';
import { STATUS_CODES } from '../status-codes.ts';

interface ChainVerifyFlags extends Pick<ChainFilesRequest, 'genesis' | 'rule'> {
  readonly after?: string;
  readonly expectHead?: string;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .command('verify')
    .description('verify exported Ethereum block files offline: every block, and that they form one chain')
    .argument('<file...>', 'exports or archives of blocks, or a folder of them, in any order')
    .option('--after <hash>', 'the hash of the block before the first file')
    .option('--expect-head <hash>', 'the hash of the last block; detects blocks missing at the end')
    .option('--genesis <file>', 'the network’s genesis file; also verifies which validators signed each block')
    .addOption(
      new Option('--rule <rule>', 'how to compute a block’s hash from its header; auto: detected from the header')
        .choices(['auto', ...HASH_RULES])
        .default('auto'),
    )
    .action(act<ChainVerifyFlags>(runChainVerify));
}

async function runChainVerify(
  cli: CliContext,
  { after, expectHead, ...flags }: ChainVerifyFlags,
  files: readonly string[],
): Promise<CommandResult> {
  const expected = {
    ...(after !== undefined && { after: parseBlockHash('--after', after) }),
    ...(expectHead !== undefined && { head: parseBlockHash('--expect-head', expectHead) }),
  };
  const request = { ...flags, files, expected, trackFiles: createFileProgressTracker(cli) };
  const result = await verifyChainFiles(createBaseContext(cli), request);
  return {
    ...STATUS_CODES[result.status],
    data: toChainFilesJson(result),
    schema: ChainFilesJson,
    text: formatChainVerificationReport(result, cli.flags.verbose === true),
  };
}

function parseBlockHash(option: string, text: string): string {
  if (/^(?:0x)?[0-9a-f]{64}$/i.test(text)) return `0x${text.replace(/^0x/i, '').toLowerCase()}`;
  throw new UsageError(`${option} "${text}" is not a block hash`, 'Give the 64 hexadecimal digits of a block’s hash.');
}
