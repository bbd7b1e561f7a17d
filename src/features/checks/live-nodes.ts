import { createCache } from '../../io/async/cache.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { withTimeLimit } from '../../io/async/time-limit.ts';
import { parseConnection } from '../../io/postgres/connection.ts';
import type { SetNode } from '../../protocols/node-schema.ts';
import type { LivePosition } from '../../vault/checks/ports.ts';
import {
  type ConfiguredPart,
  listConfiguredDatabasesWithInvariants,
  listInvariants,
  readCurrentPosition,
  withDatabaseSnapshot,
} from '../restore/plan/parts.ts';
import type { Context } from '../shared/context.ts';
import { type PreparedNode, prepareSetNode } from '../shared/nodes.ts';

/** What several checks ask of the running nodes. Each answer has a time limit, and is shared. */
export interface LiveNodes {
  /** Resolves a node's addresses. */
  readonly prepare: (node: SetNode) => Promise<PreparedNode>;
  /** The positions of the databases that answer, by `<node>/<component>`. */
  readonly readPositions: () => Promise<ReadonlyMap<string, LivePosition>>;
}

export function openLiveNodes(ctx: Context, timeoutSeconds: number): LiveNodes {
  const cache = createCache(ctx.clock);
  const prepare = (node: SetNode) =>
    cache.read(`prepare ${node.name}`, REUSE, () =>
      withTimeLimit(timeoutSeconds, ctx.signal, () => prepareSetNode(ctx, node)),
    );
  const read = () => readLivePositions(ctx, prepare, timeoutSeconds);
  return { prepare, readPositions: () => cache.read('positions', { ...REUSE, maxAgeMs: REUSE.failureMs }, read) };
}

/** Few, for servers with few connections. */
const READS_PER_SERVER = 4;

/** Each server has its own time limit, so that any number of silent ones delays the others only once. */
async function readLivePositions(ctx: Context, prepare: LiveNodes['prepare'], timeoutSeconds: number) {
  const parts = listConfiguredDatabasesWithInvariants(ctx);
  const resolved = await Promise.allSettled(
    parts.map(async (part) => {
      const prepared = await prepare(part.config);
      const source = prepared.databases.get(part.component);
      if (source === undefined) return [];
      const { via, host, port } = parseConnection(source);
      return [{ part, prepared, source, server: [...via, host, port].join(' ') }];
    }),
  );
  const databases = resolved.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
  const positions = new Map<string, LivePosition>();
  const readServer = (ofServer: typeof databases, signal: AbortSignal) =>
    mapConcurrent(
      ofServer,
      async ({ part, prepared, source }) => {
        signal.throwIfAborted();
        const at = ctx.clock.now();
        const reading = await withDatabaseSnapshot(source, ctx.childEnv, (query) =>
          readCurrentPosition(part, prepared, query),
        ).catch(() => undefined);
        // A late answer may be newer than that of its source.
        if (reading !== undefined && !signal.aborted) positions.set(part.id, { reading, at });
      },
      READS_PER_SERVER,
    );
  for (const turn of groupReadersBeforeSources(parts)) {
    const due = databases.filter(({ part }) => turn.includes(part));
    await Promise.allSettled(
      [...Map.groupBy(due, ({ server }) => server).values()].map((ofServer) =>
        withTimeLimit(timeoutSeconds, ctx.signal, (signal) => readServer(ofServer, signal)),
      ),
    );
  }
  ctx.signal.throwIfAborted();
  return positions;
}

/** A running network advances between the reads, so a reader that is read last would seem to be ahead. */
function* groupReadersBeforeSources(
  parts: readonly ConfiguredPart[],
  invariants = listInvariants(parts),
): Generator<readonly ConfiguredPart[]> {
  const hasReader = ({ role }: ConfiguredPart) =>
    invariants.some(({ lower, upper }) => upper.role === role && parts.some((each) => each.role === lower.role));
  const { sources = [], readers } = Object.groupBy(parts, (part) => (hasReader(part) ? 'sources' : 'readers'));
  yield readers ?? sources;
  if (readers !== undefined) yield* groupReadersBeforeSources(sources, invariants);
}

/** How long a caller that polls reuses the answers of running nodes and of AWS. A failure is checked again sooner. */
export const REUSE = { maxAgeMs: 55_000, failureMs: 20_000 };
