import type { SetNode } from '../../../config/nodes.ts';
import type { Holder } from '../../../protocols/fence.ts';
import { getSetLedger } from '../../../protocols/registry.ts';
import type { StoredManifest } from '../../../vault/manifests.ts';
import { queryLeftoverDatabases } from '../../restore/plan/leftover-databases.ts';
import { measureLogLagSeconds } from '../../restore/plan/points.ts';
import { withOneMinuteCache } from '../../shared/cache.ts';
import type { Context } from '../../shared/context.ts';
import { createNodePorts } from '../../shared/ledger-ports.ts';
import { describeUpgradeSinceSet } from '../../shared/network-upgrade.ts';

/** The part of a node's status that comes from its database servers, RDS and its network instead of the vault. */
export interface ExternalState {
  /** Databases that restores have left on the node's servers, or why the servers could not be queried. */
  readonly leftDatabases: Awaited<ReturnType<typeof queryLeftoverDatabases>>;
  /** The nodes that have this node's keys, if there are several. */
  readonly holders?: readonly Holder[];
  /** By component: the seconds that its archived transaction log is behind, or why that could not be queried. */
  readonly logLag?: Awaited<ReturnType<typeof measureLogLagSeconds>>;
  /** Describes an upgrade of the network's synchronizer since the newest set. */
  readonly upgraded?: string | undefined;
}

/** `last` is the node's newest set. */
export type ExternalStateReader = (node: SetNode, last: StoredManifest | undefined) => Promise<ExternalState>;

/** Creates a reader that reuses a node's state for a minute, or until the node has a new set. */
export function createCachedExternalStateReader(ctx: Context): ExternalStateReader {
  const readCached = withOneMinuteCache(ctx.clock, (_key, node: SetNode, last: StoredManifest | undefined) =>
    readExternalState(ctx, node, last),
  );
  return (node, last) => readCached(`${node.name}/${last?.value.seq}`, node, last);
}

async function readExternalState(
  ctx: Context,
  node: SetNode,
  newestManifest: StoredManifest | undefined,
): Promise<ExternalState> {
  const leftDatabases = await queryLeftoverDatabases(ctx, await ctx.openVault(), newestManifest);
  const ports = createNodePorts(ctx, () => ctx.clock.now(), ctx.signal);
  const holders = (await getSetLedger(node.protocol).fence?.listKeyHolders?.(node, ports)) ?? [];
  return {
    leftDatabases,
    ...(holders.length > 0 && { holders }),
    ...(newestManifest && { logLag: await measureLogLagSeconds(ctx, node) }),
    ...(newestManifest && { upgraded: await describeUpgradeSinceSet(node, newestManifest.value, ctx.signal) }),
  };
}
