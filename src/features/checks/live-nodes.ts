import type { Clock } from '../../core/ports.ts';
import { withTimeLimit } from '../../io/async/time-limit.ts';
import { parseConnection } from '../../io/postgres/connection.ts';
import type { SetNode } from '../../protocols/node-schema.ts';
import type { LivePosition } from '../../vault/checks/ports.ts';
import { mapConcurrent } from '../../vault/concurrency.ts';
import {
  type ConfiguredPart,
  listConfiguredDatabasesWithInvariants,
  listInvariants,
  readCurrentPosition,
  withDatabaseSnapshot,
} from '../restore/plan/parts.ts';
import type { Context } from '../shared/context.ts';
import { type PreparedNode, prepareNodeDatabasesAndOrder } from '../shared/nodes.ts';

/** What several checks ask of the running nodes. Each answer has a time limit, and is shared. */
export interface LiveNodes {
  /** Resolves a node's addresses. */
  readonly prepare: (node: SetNode) => Promise<PreparedNode>;
  /** The positions of the databases that answer, by `<node>/<component>`. */
  readonly readPositions: () => Promise<ReadonlyMap<string, LivePosition>>;
}

export function openLiveNodes(ctx: Context, timeoutSeconds: number): LiveNodes {
  const reuse = createReuseCache(ctx.clock);
  const prepare = (node: SetNode) =>
    reuse(`prepare ${node.name}`, () =>
      withTimeLimit(timeoutSeconds, ctx.signal, () => prepareNodeDatabasesAndOrder(ctx, node)),
    );
  const read = () => readLivePositions(ctx, prepare, timeoutSeconds);
  return { prepare, readPositions: () => reuse('positions', read, () => true) };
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
const REUSE_SECONDS = 55;
const REUSE_FAILURE_SECONDS = 20;

/** Creates a cache whose values expire, also when the clock steps back. */
export function createReuseCache(clock: Clock) {
  const entries = new Map<string, { at: number; seconds: number; value: Promise<unknown> }>();
  return <T>(key: string, load: () => Promise<T>, isShortLived: (value: T) => boolean = () => false): Promise<T> => {
    const now = clock.now().getTime();
    const known = entries.get(key);
    if (known !== undefined && Math.abs(now - known.at) < known.seconds * 1000) return known.value as Promise<T>;
    const value = load();
    const entry = { at: now, seconds: Number.POSITIVE_INFINITY, value };
    entries.set(key, entry);
    // Counted from the answer, so that the checks of one pass share a slow one.
    const expire = (isShort: boolean) =>
      Object.assign(entry, { at: clock.now().getTime(), seconds: isShort ? REUSE_FAILURE_SECONDS : REUSE_SECONDS });
    void value.then(isShortLived, () => true).then(expire);
    return value;
  };
}
