import type { EthereumNode } from '#config/nodes.ts';
import { getChainMachineName } from '#core/aws/deployed-names.ts';
import type { AwsEnvironment } from '#core/aws/executions.ts';
import { ChainRun, hasReachedFilesPerRunLimit } from '#core/chain/chain.ts';
import type { Context } from '../../shared/context.ts';
import { openVault } from '../../shared/vaults.ts';
import type { BackupRequest } from '../run-backup.ts';
import { runExecution } from '../run-execution.ts';
import { type ChainResult, ChainWorkflowOutput, readSealedChainResult } from './run.ts';

/** Starts the chain's run on AWS and waits for it. If the run fails, rejects with an error of the same name. */
export async function runChainOnAws(
  ctx: Context,
  { name, protocol }: EthereumNode,
  { slot, reason }: BackupRequest,
  deployment: AwsEnvironment,
): Promise<ChainResult & { readonly execution: string }> {
  const { network } = ctx.config;
  const { createDeploymentExecutionsClient } = await import('#aws/deployment/executions.ts');
  const executions = createDeploymentExecutionsClient(deployment, getChainMachineName(network, name));
  const run = ChainRun.parse({ network, node: name, protocol, slot, reason });
  const { execution, output } = await runExecution(ctx, run, executions);
  const vault = await openVault(ctx.config.vault, ctx);
  const result = await readSealedChainResult(vault, run, ChainWorkflowOutput.parse(output));
  // Only the chain's nodes know its current height, and this machine may be unable to reach them.
  return { ...result, left: hasReachedFilesPerRunLimit(result.manifest.value) ? undefined : 0, execution };
}
