import { isSetNode } from '#config/order.ts';
import { type CheckFinding, toUnreadDatabaseFinding, toUnreadFinding } from '#core/checks/results.ts';
import { dropFailure, LedgerholdError, readOrElse, tryRead } from '#core/errors.ts';
import { COMMITTING_ROLE, type Commitments } from '#core/sets/commitments.ts';
import { type LedgerCopy } from '#core/sets/ledger-copies.ts';
import { createCache } from '#io/async/cache.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { CheckTimedOut, withTimeLimit } from '#io/async/time-limit.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import { ignoreAbsentNode } from '#protocols/shared/answers.ts';
import type { ComponentNotes, LiveFact, LivePosition } from '#vault/checks/ports.ts';
import {
  type ConfiguredPart,
  listConfiguredDatabasesWithInvariants,
  listInvariants,
  readCurrentPosition,
} from '../../restore/survey/parts.ts';
import type { Context } from '../../shared/context.ts';
import { openLiveDatabases } from '../../shared/databases/database-readers.ts';
import { createNodePorts } from '../../shared/ledgers/ledger-ports.ts';
import { omitNotStarted } from '../../shared/ledgers/successors.ts';
import { type PreparedNode, prepareSetNode } from '../../shared/nodes.ts';
import { isOnOtherMachine } from '../../shared/requests/own-machine.ts';
import { loadCheckHooks } from '../ledger.ts';
import { askLiveDatabases, type LiveAnswers } from './live-answers.ts';

/** What several checks ask of the running nodes. Each answer has a time limit, and is shared. */
export interface LiveNodes {
  /** Resolves a node's addresses. */
  readonly prepare: (node: SetNode) => Promise<PreparedNode>;
  /** The positions of the databases that answer, by `<node>/<component>`. */
  readonly readPositions: () => Promise<ReadonlyMap<string, LivePosition>>;
  /** Why the positions of the other databases could not be read. A database that did not answer has no entry. */
  readonly readPositionErrors: () => Promise<ReadonlyMap<string, LedgerholdError>>;
  /** The ACS commitments of the participants that answer, by component. */
  readonly readCommitments: (node: SetNode) => Promise<ReadonlyMap<string, Commitments>>;
  /** What a backup would note now about the databases that answer, by component. */
  readonly readNotes: (node: SetNode) => Promise<ReadonlyMap<string, ComponentNotes>>;
  /** The findings about the reads of commitments, notes or copies that have failed. */
  readonly listUnread: (node: SetNode, fact: LiveFact) => Promise<CheckFinding[]>;
  /** Where the parts of a node are that no backup holds. Empty if nothing answers. */
  readonly readCopies: (node: SetNode) => Promise<readonly LedgerCopy[]>;
}

export function openLiveNodes(ctx: Context, timeoutSeconds: number): LiveNodes {
  const cache = createCache(ctx.clock);
  const prepare = (node: SetNode) =>
    cache.read(`prepare ${node.name}`, REUSE, async () => {
      const prepared = await withTimeLimit(timeoutSeconds, ctx.signal, () => prepareSetNode(ctx, node));
      // A silent database must leave the checks time for the node's other databases.
      const started = withTimeLimit(timeoutSeconds / 4, ctx.signal, () => omitNotStarted(ctx, prepared));
      return await readOrElse(
        () => started,
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- more databases are checked then, and each check reports its own failure
        () => prepared,
      );
    });
  const askedAt = new Map<string, number>();
  const read = () => readLivePositions(ctx, prepare, timeoutSeconds, askedAt);
  const briefly = { ...REUSE, maxAgeMs: REUSE.failureMs };
  const readCommitments = (node: SetNode) =>
    cache.read<LiveAnswers<Commitments>>(`commitments ${node.name}`, REUSE_LONG, () =>
      readLiveCommitments(ctx, node, prepare, timeoutSeconds),
    );
  const readNotes = (node: SetNode) =>
    cache.read<LiveAnswers<ComponentNotes>>(`notes ${node.name}`, REUSE_LONG, async () =>
      askLiveDatabases(ctx, node, {
        roles: (await loadCheckHooks(ctx.ledgers, node.protocol)).notedRoles ?? [],
        ask: async (database, role) => ({ role, notes: await database.readNotes() }),
        prepare,
        seconds: timeoutSeconds,
      }),
    );
  const readCopies = (node: SetNode) =>
    cache.read(`copies ${node.name}`, briefly, () => readLiveCopies(ctx, node, timeoutSeconds));

  return {
    prepare,
    readPositions: async () => (await cache.read('positions', briefly, read)).positions,
    readPositionErrors: async () => (await cache.read('positions', briefly, read)).errors,
    readCommitments: async (node) => (await readCommitments(node)).answers,
    readNotes: async (node) => (await readNotes(node)).answers,
    listUnread: async (node, fact) => {
      if (fact === 'copies') {
        const { failure } = await readCopies(node);
        return failure === undefined ? [] : [toUnreadFinding(`the copies of the ledger of ${node.name}`, failure)];
      }

      const { failures } = await (fact === 'commitments' ? readCommitments(node) : readNotes(node));
      return [...failures].map(([name, failure]) => toUnreadAnswerFinding(`${node.name}/${name}`, fact, failure));
    },
    readCopies: async (node) => (await readCopies(node)).copies,
  };
}

/** The commitments of a node's participants that answer, by component. */
export const readLiveCommitments = (
  ctx: Context,
  node: SetNode,
  prepare: (node: SetNode) => Promise<PreparedNode>,
  seconds?: number,
): Promise<LiveAnswers<Commitments>> =>
  askLiveDatabases(ctx, node, { roles: [COMMITTING_ROLE], ask: (each) => each.readCommitments(), prepare, seconds });

/** These queries read whole tables. A mismatch counts only after hours, and a schema rarely changes. */
const REUSE_LONG = {
  maxAgeMs: ({ failures }: LiveAnswers<unknown>) => {
    const isWorthRepeating = [...failures.values()].some((failure) => !(failure instanceof CheckTimedOut));
    return isWorthRepeating ? REUSE.failureMs : 600_000;
  },
};

function toUnreadAnswerFinding(id: string, fact: LiveFact, failure: LedgerholdError): CheckFinding {
  // A database that does not answer in time has the same cause in every check.
  const error = failure instanceof CheckTimedOut ? undefined : failure;
  const what = fact === 'commitments' ? 'ACS commitments' : 'schema';
  return toUnreadDatabaseFinding(`the current ${what} of ${id} could not be read: ${failure.message}`, error);
}

/** The vault's checks wait for this, and `restore plan` gives them ten seconds. */
const COPIES_TIMEOUT_SECONDS = 8;

interface LiveCopies {
  readonly copies: readonly LedgerCopy[];
  /** For a node that is absent, what its backup has noted stands in. */
  readonly failure: LedgerholdError | undefined;
}

async function readLiveCopies(ctx: Context, node: SetNode, timeoutSeconds: number): Promise<LiveCopies> {
  if (await isOnOtherMachine(ctx.config, node)) return { copies: [], failure: undefined };

  const ledger = getSetLedger(node.protocol);
  const hooks = await loadCheckHooks(ctx.ledgers, node.protocol);
  const others = ctx.config.nodes.filter(isSetNode).filter(({ protocol }) => protocol === node.protocol);
  const seconds = Math.min(timeoutSeconds, COPIES_TIMEOUT_SECONDS);
  const now = () => ctx.clock.now();
  const askNode = async (signal: AbortSignal) => ledger.readCopies?.(node, createNodePorts(ctx, now, signal), others);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- what its backup has noted stands in
  const ignoreSilence = dropFailure(...(ledger.silenceErrors ?? []));

  const reading = tryRead(() => ignoreAbsentNode(withTimeLimit(seconds, ctx.signal, askNode)).catch(ignoreSilence));
  const named = reading.then((read) => (read.failure === undefined ? read.value : undefined) ?? []);
  const copies = await (hooks.readCopies?.(ctx, node, named, seconds) ?? named);
  return { copies, failure: (await reading).failure };
}

/** Few, for servers with few connections. */
const READS_PER_SERVER = 4;

/**
 * Each server has its own time limit, so that any number of silent ones delays the others only once. `askedAt` has the
 * time of each database's last query: those for which the time did not suffice come first in the next call.
 */
async function readLivePositions(
  ctx: Context,
  prepare: LiveNodes['prepare'],
  timeoutSeconds: number,
  askedAt: Map<string, number>,
) {
  const parts = listConfiguredDatabasesWithInvariants(ctx);
  const resolved = await Promise.allSettled(
    parts.map(async (part) => {
      if (await isOnOtherMachine(ctx.config, part.config)) return [];
      const prepared = await prepare(part.config);
      const database = openLiveDatabases(ctx, prepared).get(part.component);
      if (database === undefined) return [];
      const source = prepared.databases.get(part.component);
      const address = source && parseConnection(source);
      const server = address === undefined ? part.id : [...address.via, address.host, address.port].join(' ');
      return [{ part, prepared, database, server }];
    }),
  );
  const databases = resolved.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
  databases.sort((a, b) => (askedAt.get(a.part.id) ?? 0) - (askedAt.get(b.part.id) ?? 0));

  const positions = new Map<string, LivePosition>();
  const errors = new Map<string, LedgerholdError>();
  const readServer = (ofServer: typeof databases, signal: AbortSignal) =>
    mapConcurrent(
      ofServer,
      async ({ part, prepared, database }) => {
        signal.throwIfAborted();
        const at = ctx.clock.now();
        askedAt.set(part.id, at.getTime());
        const reading = await readCurrentPosition(part, prepared, database.readPositions).catch((error: unknown) => {
          if (error instanceof LedgerholdError) errors.set(part.id, error);
          return undefined;
        });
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
  return { positions, errors };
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
