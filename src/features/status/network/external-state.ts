import type { SetNode } from '../../../config/nodes.ts';
import type { Holder } from '../../../protocols/fence.ts';
import { getSetLedger } from '../../../protocols/registry.ts';
import type { StoredManifest } from '../../../vault/manifests.ts';
import { upgradeSinceSet } from '../../backup/synchronizer.ts';
import { leftOnServers } from '../../restore/plan/left-databases.ts';
import { behindByLog } from '../../restore/plan/points.ts';
import { withCache } from '../../shared/cache.ts';
import type { Context } from '../../shared/context.ts';
import { createNodePorts } from '../../shared/ledger-ports.ts';

/** The part of a node's status that comes from its database servers, RDS and its network instead of the vault. */
export interface ExternalState {
  /** Databases that restores have left on the node's servers, or why the servers could not be queried. */
  readonly leftDatabases: Awaited<ReturnType<typeof leftOnServers>>;
  /** The nodes that have this node's keys, if there are several. */
  readonly holders?: readonly Holder[];
  /** By component: the seconds that its archived transaction log is behind, or why that could not be queried. */
  readonly logLag?: Awaited<ReturnType<typeof behindByLog>>;
  /** Describes an upgrade of the network's synchronizer since the newest set. */
  readonly upgraded?: string | undefined;
}

/** `last` is the node's newest set. */
export type ExternalStateReader = (node: SetNode, last: StoredManifest | undefined) => Promise<ExternalState>;

/** Creates a reader that reuses a node's state for a minute, or until the node has a new set. */
export function createExternalStateReader(ctx: Context): ExternalStateReader {
  const readCached = withCache(ctx.clock, (_key, node: SetNode, last: StoredManifest | undefined) =>
    readExternalState(ctx, node, last),
  );
  return (node, last) => readCached(`${node.name}/${last?.value.seq}`, node, last);
}

async function readExternalState(
  ctx: Context,
  node: SetNode,
  last: StoredManifest | undefined,
): Promise<ExternalState> {
  const leftDatabases = await leftOnServers(ctx, await ctx.openVault(), last);
  const ports = createNodePorts(ctx, () => ctx.clock.now(), ctx.signal);
  const holders = (await getSetLedger(node.protocol).fence?.listKeyHolders?.(node, ports)) ?? [];
  return {
    leftDatabases,
    ...(holders.length > 0 && { holders }),
    ...(last && { logLag: await behindByLog(ctx, node) }),
    ...(last && { upgraded: await upgradeSinceSet(node, last.value, ctx.signal) }),
  };
}
