import type { Command } from 'commander';
import { assertSetBelongsToNode } from '#features/restore/survey/choose-set.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import { findChainBackupDetails } from '#features/status/sets/chain-details.ts';
import { readSetDetails } from '#features/status/sets/details.ts';
import {
  ChainBackupDetailsJson,
  SetDetailsJson,
  toChainBackupDetailsJson,
  toSetDetailsJson,
} from '#features/status/sets/json.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadVaultContext } from '../../context.ts';
import { PUBLIC_KEY_OPTION, VAULT_OPTION } from '../../options/options.ts';
import { formatChainManifest, formatSetDetails } from '../../render/sets/show.ts';
import { getSignatureExitCode } from './signature-exit.ts';

interface Options extends VaultAccess {
  readonly node?: string;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .argument('<backup>', 'node/number, a number, a scheduled time, or latest')
    .option('--node <name>', 'the backup’s node, if the vault has several')
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .action(act<Options>(runShowSet));
}

async function runShowSet(
  cli: CliContext,
  options: Options,
  [set = 'latest']: readonly string[],
): Promise<CommandResult> {
  assertSetBelongsToNode(options.node, set);
  const ctx = await loadVaultContext(cli, options);
  const request = { set, node: options.node };
  const chain = await findChainBackupDetails(ctx, request);
  if (chain !== undefined) {
    const text = formatChainManifest(chain, cli.clock.now(), cli.renderAdvice);
    const exit = getSignatureExitCode(chain.signature);
    return { exit, code: 'SET', data: toChainBackupDetailsJson(chain), schema: ChainBackupDetailsJson, text };
  }
  const details = await readSetDetails(ctx, request);
  return {
    exit: getSignatureExitCode(details.signature),
    code: 'SET',
    data: toSetDetailsJson(details),
    schema: SetDetailsJson,
    text: formatSetDetails(details, cli.clock.now(), cli.flags.verbose === true, cli.renderAdvice),
  };
}
