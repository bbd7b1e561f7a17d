import type { SetNode } from '#config/nodes.ts';
import { getComponents, toRunComponent } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import type { Run } from '#core/sets/run.ts';
import type { Context } from '../../shared/context.ts';
import { openVault } from '../../shared/vaults.ts';
import { openExecutionsClientForNode } from '../open-executions.ts';
import { type BackupRequest, type BackupResult, BackupWorkflowOutput, readSealedSetResult } from '../run-backup.ts';
import { runExecution } from '../run-execution.ts';
import { findSourceMismatchError } from '../source-addresses.ts';
import { queryOrWarn } from '../warn.ts';

/** Seconds between polls of a capture. Equals the value that a deployed node's schedule passes to the workflow. */
const POLL_SECONDS = 30;

/**
 * Starts a node's backup on AWS and waits for it. After an interruption the run continues there. Rejects with an error
 * named like the run's, or with `DeploymentOutdated` if the set was captured from other sources than the config's.
 */
export async function runBackupOnAws(
  ctx: Context,
  node: SetNode,
  request: BackupRequest,
): Promise<BackupResult & { readonly execution: string }> {
  const executions = await openExecutionsClientForNode(ctx.config, node.name);
  const vault = await openVault(ctx.config.vault, ctx);
  const { execution, output } = await runExecution(
    ctx,
    buildAwsWorkflowRunInput(ctx.config, node, request),
    executions,
  );
  const result = await readSealedSetResult(vault, node.name, request.slot, BackupWorkflowOutput.parse(output));
  if (result.outcome === 'sealed') {
    const findOutdatedDeploymentError = () => findSourceMismatchError(vault, ctx.config, node, result.manifest.value);
    const outdated = await queryOrWarn(
      ctx,
      `could not check the sources of ${result.set}`,
      findOutdatedDeploymentError,
    );
    if (outdated !== undefined) throw outdated;
  }
  return { ...result, execution };
}

function buildAwsWorkflowRunInput(
  { network }: Config,
  node: SetNode,
  { slot, reason, usesPrimary }: BackupRequest,
): Run {
  const components = getComponents(node, []).map(toRunComponent);
  return {
    network,
    node: node.name,
    protocol: node.protocol,
    components,
    slot,
    reason,
    pollSeconds: POLL_SECONDS,
    maxSpreadSeconds: node.maxSpread,
    ...(node.retention && { hasOwnRetention: true }),
    ...(usesPrimary && { usesPrimary }),
  };
}
