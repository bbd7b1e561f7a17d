import type { Command } from 'commander';
import { formatWorkload } from '#core/restore/workloads.ts';
import {
  BlockManifestJson,
  type BlockManifestRequest,
  BlockReleaseJson,
  formatBlockManifest,
  releaseStartBlock,
} from '#features/restore/run/start-block.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';

const NODE_OPTION = ['--node <name>', 'the node; default: the only one on Kubernetes'] as const;

export function define(command: Command, act: HandlerFactory): void {
  command
    .command('manifest')
    .description('print the admission policy and the role that you apply to the node’s cluster once')
    .option(...NODE_OPTION)
    .option('--service-account <namespace/name>', 'for `deployment.kubernetes`: also let this account set the block')
    .action(act(runManifest));
  command
    .command('release')
    .description('lift the block that an abandoned recovery has left, so that the node can start')
    .option(...NODE_OPTION)
    .action(act(runRelease));
}

async function runManifest(cli: CliContext, request: BlockManifestRequest): Promise<CommandResult> {
  const data = formatBlockManifest(await loadContext(cli), request);
  const text = data.manifest.trimEnd().split('\n');
  return { exit: 0, code: 'MANIFEST', data, schema: BlockManifestJson, text, isDocument: true };
}

async function runRelease(cli: CliContext, request: { readonly node?: string }): Promise<CommandResult> {
  const data = await releaseStartBlock(await loadContext(cli), request);
  const result = { exit: 0, data, schema: BlockReleaseJson } as const;
  if (data.released.length === 0)
    return { ...result, code: 'NOT_BLOCKED', text: [`The start of ${data.node} is not blocked.`] };

  const states = data.released.map(({ name, replicas, earlierReplicas }) =>
    replicas > 0
      ? `  ${formatWorkload(name)} is starting.`
      : `  ${formatWorkload(name)} has no replicas. To start it, scale it back to ${earlierReplicas}.`,
  );
  return { ...result, code: 'RELEASED', text: [`The start block of ${data.node} is lifted.`, ...states] };
}
