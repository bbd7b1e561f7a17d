import type { SetNode } from '#config/nodes.ts';
import { createCache } from '#io/async/cache.ts';
import { CheckTimedOut, withTimeLimit } from '#io/async/time-limit.ts';
import type { Holder } from '#protocols/contracts/fence.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { StoredManifest } from '#vault/logs/manifests.ts';
import { measureLogLagSeconds } from '../../restore/kinds/points.ts';
import { queryLeftoverDatabases } from '../../restore/survey/leftover-databases.ts';
import type { Context } from '../../shared/context.ts';
import { createNodePorts } from '../../shared/ledgers/ledger-ports.ts';
import { describeUpgradeSinceSet } from '../../shared/ledgers/network-upgrade.ts';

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
  const cache = createCache(ctx.clock);
  const options = { maxAgeMs: 60_000, failureMs: 60_000 };
  return (node, last) =>
    cache.read(`${node.name}/${last?.value.seq}`, options, () => readExternalState(ctx, node, last));
}

/** A server that hangs must not hold up the answer, which is complete without it. */
const TIMEOUT_SECONDS = 20;

async function readExternalState(
  ctx: Context,
  node: SetNode,
  last: StoredManifest | undefined,
): Promise<ExternalState> {
  const vault = await ctx.openVault();
  const ask = <T>(query: (limited: Context) => Promise<T>, onTimeout: (reason: string) => T): Promise<T> =>
    withTimeLimit(TIMEOUT_SECONDS, ctx.signal, (signal) => query({ ...ctx, signal })).catch((error: unknown) => {
      if (error instanceof CheckTimedOut) return onTimeout(error.message);
      throw error;
    });
  const listHolders = async ({ signal }: Context) =>
    getSetLedger(node.protocol).fence?.listKeyHolders?.(
      node,
      createNodePorts(ctx, () => ctx.clock.now(), signal),
    );
  const [leftDatabases, holders = [], logLag, upgraded] = await Promise.all([
    ask(
      (limited) => queryLeftoverDatabases(limited, vault, last),
      (unasked) => ({ answer: [], unasked }),
    ),
    ask(listHolders, () => []),
    last &&
      ask(
        (limited) => measureLogLagSeconds(limited, node),
        (unasked) => ({ answer: {}, unasked }),
      ),
    last && describeUpgradeSinceSet(node, last.value, ctx.signal),
  ]);
  return { leftDatabases, ...(holders.length > 0 && { holders }), ...(logLag && { logLag, upgraded }) };
}
