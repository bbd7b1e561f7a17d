import { type Command, Option } from 'commander';
import { type ChainVerifyFlags, chainVerify } from '../../../features/verify/verify.ts';
import { HASH_RULES } from '../../../protocols/ethereum/blocks/hash-rules.ts';
import type { HandlerFactory } from '../../command.ts';

export function define(command: Command, act: HandlerFactory): void {
  command
    .command('verify')
    .description('verify every block of files that an Ethereum client has exported, as one history, offline')
    .argument('<file...>', 'exports or archives of blocks, or a folder of them, in any order')
    .option('--after <hash>', 'the block that the first file follows')
    .option('--expect-head <hash>', 'the last block of the last file; finds a removed tail')
    .option('--genesis <file>', 'the network’s genesis file; also proves which validators committed each block')
    .addOption(
      new Option('--rule <rule>', 'how to compute a block’s hash from its header; auto: found by the header')
        .choices(['auto', ...HASH_RULES])
        .default('auto'),
    )
    .action(act<ChainVerifyFlags>(chainVerify));
}
