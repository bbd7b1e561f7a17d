import { ProbeUnavailable } from '#core/aws/probe.ts';
import { type LedgerholdError } from '#core/errors.ts';
import {
  describeNeighborLoss,
  describeNeighbors,
  NO_NEIGHBORS_TITLE,
  OTHER_DATABASES,
} from '#core/restore/neighbors.ts';
import { ACCEPTED_NEIGHBORS, RESTORED_NEIGHBORS, SEEN_NEIGHBORS } from '#core/restore/notes/databases.ts';
import { KNOWN_LOSS, UNMADE_CHECK } from '#core/restore/notes/run.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { listWholeServerParts } from '#core/restore/targets.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { DatabaseNotReadable } from '#io/postgres/errors.ts';
import { admitsNoClient, isRoleMissing, isServerFullError } from '#io/postgres/failures.ts';
import { type Context, findConfiguredContext } from '../../shared/context.ts';
import { DatabaseUnseen } from '../../shared/logins/database-access.ts';
import type { Recovering } from '../contracts/kind.ts';
import type { Inspect, Inspection, RunCondition, RunState, Step } from '../contracts/recovery.ts';
import { isUnread, passUnlessUnread, readOrWarn } from '../shared/unread.ts';
import {
  listHostedDatabases,
  listHostedServers,
  listNeighborLosses,
  queryHostedNeighbors,
} from '../survey/neighbors.ts';
import { prepareNodeWithNewestSetFallback } from '../survey/parts.ts';
import { listReplacedServers, listUndoneServers, type WholeServer } from '../survey/whole-servers.ts';

const ACCEPT = `To take them back too, stop whatever uses them, and add --done ${OTHER_DATABASES}.`;

const REMEDIES = {
  renamed: `To leave them as they are, plan again with --new-names, after \`ledgerhold restore run --abandon\` if the recovery has begun. ${ACCEPT}`,
  hosted: `To keep their data, first move them to another server. ${ACCEPT}`,
};

/** What keeps a run from taking the databases of others back unasked. */
export interface NeighborGuards {
  readonly inspections: Inspect[];
  /** Before the first change. */
  readonly first: RunCondition[];
  /** Before names are swapped, which may be hours later. */
  readonly unswitched: RunCondition[];
}

/** `stops`: the manual steps for other nodes of the config. `restored`: the conditions from the start of the nodes on. */
export function buildNeighborGuards(
  recovering: Recovering,
  stops: readonly Step[],
): NeighborGuards & { readonly restored: RunCondition[] } {
  const isConfigured = findConfiguredContext(recovering.source.ctx) !== undefined;
  const renamed = isConfigured ? listServersInRds(recovering, listReplacedServers) : [];
  const hosted = listRestoredHostedServers(recovering, stops);
  const all = [...renamed, ...hosted];

  return {
    inspections: all.map((server) => (run) => inspectServer(run, server, recovering.plan.loses)),
    first: requireNoNeighbors(all, hosted.length === 0 ? REMEDIES.renamed : REMEDIES.hosted),
    unswitched: requireNoNeighbors(renamed, REMEDIES.renamed),
    restored: hosted.length === 0 ? [] : [buildRestoredNeighborsNotice(hosted)],
  };
}

export function buildUndoNeighborGuards(recovering: Pick<Recovering, 'nodes'>): NeighborGuards {
  const servers = listServersInRds(recovering, listUndoneServers);
  const conditions = requireNoNeighbors(servers, REMEDIES.hosted);
  return {
    inspections: servers.map((server) => (run) => inspectServer(run, server, [])),
    first: conditions,
    unswitched: conditions,
  };
}

const listServersInRds = ({ nodes }: Pick<Recovering, 'nodes'>, list: typeof listReplacedServers): WholeServer[] =>
  nodes.flatMap(({ config, sets }) => sets.flatMap((set) => list(set.plan, { node: config, backup: set.manifest })));

function listRestoredHostedServers({ plan, sets, nodes }: Recovering, stops: readonly Step[]): WholeServer[] {
  const fromLogs = plan.recoveries.flatMap(({ parts }) => parts);
  const fromBackups = sets.flatMap((set) => listWholeServerParts(set.plan));
  const owners = nodes.flatMap(({ prepared, sets: [set] }) => (prepared ? { prepared, backup: set?.manifest } : []));

  return listHostedServers(owners, [...fromLogs, ...fromBackups]).map((name) => ({
    name,
    queryNeighbors: ({ ctx }) => queryHostedNeighbors(ctx, owners, name),
    listAsked: (ctx) => listDatabasesOfStoppedNodes(ctx, stops, name),
  }));
}

async function listDatabasesOfStoppedNodes(ctx: Context, stops: readonly Step[], server: string): Promise<string[]> {
  const nodes = ctx.config.nodes.filter(({ name }) => stops.some(({ id }) => id === `stop-${name}`));
  const found = await mapConcurrent(nodes, (node) =>
    readOrWarn(ctx, `which databases ${node.name} has`, async () =>
      prepareNodeWithNewestSetFallback(ctx, node, await ctx.openVault()),
    ),
  );

  const databases = found.flatMap((node) => (node === undefined ? [] : listHostedDatabases(node)));
  return databases.filter((each) => each.server === server).map(({ database }) => database);
}

/** A saved plan may be outdated, or was made by someone with other access. `planned`: the losses that it states. */
async function inspectServer(run: RunState, server: WholeServer, planned: readonly string[]): Promise<Inspection> {
  const found = (await server.queryNeighbors(run)) ?? { names: [] };
  const losses = listNeighborLosses(server.name, found, server.mayKeepName);
  const toSentence = (loss: string): string => `It loses ${loss}`;

  const summary = losses.filter((loss) => !planned.includes(loss)).map(toSentence);
  if (found.unknown !== undefined) summary.push(`Other databases on ${server.name}: not checked: ${found.unknown}`);
  return { summary, unchecked: losses.map(toSentence), checks: [] };
}

function requireNoNeighbors(servers: readonly WholeServer[], remedy: string): RunCondition[] {
  const read = async (run: RunState): Promise<StepCheck> => {
    const found = await mapConcurrent(servers, (server) => findUnaccepted(run, server));
    const text = found.flatMap(({ neighbors }) => neighbors ?? []).join('; ');
    const failures = found.flatMap(({ failure }) => failure ?? []);
    if (text === '' && failures.length > 0) return reportUnlisted(run, failures);

    const unlisted = found.flatMap((each) => each.unlisted ?? []);
    if (text === '' && unlisted.length > 0) return askBeforeSwap(unlisted);

    const isUnchecked = servers.some((server) => !run.notes.has(SEEN_NEIGHBORS, server.name));
    if (text === '') return { ...DONE, isUnchecked };

    // A dry run must still show its plan, and give the input that continues.
    return run.isDryRun === true ? cannotTell(`${text}. ${remedy}`) : notDone(text);
  };
  return servers.length === 0 ? [] : [{ id: OTHER_DATABASES, title: NO_NEIGHBORS_TITLE, remedy, read }];
}

/** An instance that is out of our reach may still serve other applications. */
const askBeforeSwap = (servers: readonly string[]): StepCheck =>
  cannotTell(
    `the databases on ${servers.join(', ')} could not be listed, and all of them go back with the swap of names. Confirm that there are no others. To leave them as they are, continue with --new-names instead`,
  );

/** A wait helps only if the failure can end by itself. */
function reportUnlisted({ isDryRun }: RunState, failures: readonly LedgerholdError[]): StepCheck {
  const seen = passUnlessUnread(failures);
  if (isDryRun !== true && failures.every(({ kind }) => kind === 'external' || kind === 'unknown')) return seen;
  return cannotTell(`the server’s databases could not be listed: ${seen.detail}`);
}

/**
 * A server that is lost, emptied or out of reach shows no neighbors, and the plan and the outcome say so. Neither does a
 * probe that fails at this question alone. One that always fails holds up the other checks.
 */
const isServerInUse = (failure: LedgerholdError): boolean =>
  isServerFullError(failure) ||
  (isUnread(failure instanceof DatabaseUnseen ? failure.cause : failure) &&
    !admitsNoClient(failure) &&
    !isRoleMissing(failure) &&
    !(failure instanceof DatabaseNotReadable) &&
    !(failure.cause instanceof ProbeUnavailable));

interface Unaccepted {
  readonly neighbors?: string;
  /** Why a server that answers has not listed its databases. */
  readonly failure?: LedgerholdError;
  /** The name of a server that would lose that name, although nothing has shown its databases. */
  readonly unlisted?: string;
}

const getCheckId = ({ name }: WholeServer): string => `${OTHER_DATABASES}-${name}`;

/** Also notes, for the outcome, an accepted loss or a check that was not made. */
async function findUnaccepted(run: RunState, server: WholeServer): Promise<Unaccepted> {
  const { notes } = run;
  const found = await server.queryNeighbors(run);
  if (found === undefined) return {};

  // The last answer counts while the server is silent, as after the run has stopped it.
  if (found.unknown === undefined) notes.set(SEEN_NEIGHBORS, server.name, found.names);
  const names = notes.get(SEEN_NEIGHBORS, server.name);

  const unchecked = `Make sure that ${server.name} has no other databases, because every database on it went back`;
  notes.set(UNMADE_CHECK, getCheckId(server), names === undefined ? unchecked : '');
  if (names === undefined) {
    const { failure } = found;
    if (failure !== undefined && isServerInUse(failure)) return { failure };
    return found.isCopyUnlisted === true ? { unlisted: server.name } : {};
  }

  if (run.done?.includes(OTHER_DATABASES) === true) notes.set(ACCEPTED_NEIGHBORS, server.name, names);
  const accepted = notes.get(ACCEPTED_NEIGHBORS, server.name) ?? [];
  const asked = (await server.listAsked?.(run.ctx)) ?? [];
  if (names.some((name) => !accepted.includes(name) && !asked.includes(name)))
    return { neighbors: describeNeighbors(server.name, names) };

  notes.set(KNOWN_LOSS, getCheckId(server), names.length === 0 ? '' : describeNeighborLoss(server.name, names));
  return {};
}

/** A server that was lost shows its databases only when it is restored. Then their loss can only be reported. */
const buildRestoredNeighborsNotice = (servers: readonly WholeServer[]): RunCondition => ({
  id: `${OTHER_DATABASES}-noted`,
  title: 'the other databases that went back are named',
  remedy: 'Run this again.',
  read: async (run) => {
    for (const server of servers) await noteRestoredNeighbors(run, server);
    return DONE;
  },
});

async function noteRestoredNeighbors(run: RunState, server: WholeServer): Promise<void> {
  const { ctx, notes } = run;
  if (notes.has(RESTORED_NEIGHBORS, server.name)) return;

  const { names = [], unknown } = (await server.queryNeighbors(run)) ?? {};
  // The next step reads it again, and until then the outcome lists it as unchecked.
  if (unknown !== undefined) return;
  notes.set(RESTORED_NEIGHBORS, server.name, names);
  const seen = notes.get(SEEN_NEIGHBORS, server.name) ?? [];
  const added = names.filter((name) => !seen.includes(name));
  if (added.length === 0) return;

  notes.set(KNOWN_LOSS, getCheckId(server), describeNeighborLoss(server.name, [...seen, ...added]));
  const message = `the restored ${describeNeighbors(server.name, added)}, in an earlier state. Keep whatever uses that data stopped until its owner has checked it`;
  ctx.report({ type: 'warning', message });
}
