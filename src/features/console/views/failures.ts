import { isExecutionArn } from '#core/aws/executions.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readNewestLeases } from '../../backup/node-status.ts';
import { readRun } from '../activity.ts';
import type { ViewData, ViewQuery } from '../contract.ts';
import { listConfiguredNodes, type VaultReader } from '../vault-reader.ts';

/** Reads the failed runs among a node's newest: how far each got, and its error. */
export async function readFailures(
  reader: VaultReader,
  { node }: ViewQuery<'failures'>,
): Promise<ViewData<'failures'>> {
  const { ctx, vault, nodes, configured } = reader;
  const isChain = nodes.some((each) => each.name === node && each.isChain);
  const config = listConfiguredNodes(configured).find(({ name }) => name === node);
  const leases = await readNewestLeases(vault, node, ctx.clock.now(), []);
  const failed = leases.filter(({ state }) => state === 'failed');
  return mapConcurrent(failed, async (lease) => ({
    ...(await readRun(vault, lease, { isChain, config })),
    failedAt: lease.at,
    isUnresolved: !leases.slice(0, leases.indexOf(lease)).some(({ state }) => state === 'sealed'),
    error: lease.error ?? { name: 'Unknown', message: 'no reason was recorded' },
    execution: isExecutionArn(lease.holder) ? lease.holder : null,
  }));
}
