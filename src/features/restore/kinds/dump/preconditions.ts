import type { RestorePlan } from '#core/restore/plan.ts';
import { parseRestoreMark } from '#core/restore/state.ts';
import { cannotTell, DONE } from '#core/restore/steps.ts';
import { CaptureFailed } from '#core/sets/receipts.ts';
import type { Context } from '#features/shared/context.ts';
import { openDecryption } from '#features/shared/decryption.ts';
import { openPlanVault } from '#features/shared/vaults.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { LoginRefused, WrongPassword } from '#io/postgres/errors.ts';
import { parseDatabaseOptions } from '#io/postgres/servers/database-options.ts';
import { PERMISSIONS_CHECK, type PlannedSet, type RunCondition, type RunState } from '../../contracts/recovery.ts';
import { isWaived } from '../../shared/confirmations.ts';
import { LOCKED_OUT, NotReadyToRestore } from '../../shared/errors.ts';
import { loadSetOfPlan } from '../../shared/planned-set.ts';
import { LOW_DISK, NoRoomToRestore, ROOM_CONDITION } from '../../shared/room.ts';
import { ConditionFailed } from '../../shared/run-errors.ts';
import { formatServerAddress } from '../../shared/server-address.ts';
import { resolvePlanSources } from '../../shared/sources.ts';
import { formatRemoveCommand } from '../../survey/leftover-databases.ts';
import { listDumpComponents } from './dumps.ts';
import { assertOwnership, queryNextStepOrThrow } from './load/destination.ts';
import { type Destinations, openDestinations } from './load/destinations.ts';
import { listPendingRestores, measureRoom, type PendingRestore, requireRestoreReadiness } from './load/readiness.ts';

/** Refuses while the nodes still run. A server that does not answer yet is checked by the data step. */
export const requireRoomAndRights = (sets: readonly PlannedSet[], accept: readonly string[] = []): RunCondition => ({
  id: ROOM_CONDITION,
  title: 'the servers have the disk space and permissions for the restore',
  remedy: 'Correct that, and run this again.',
  read: async (run) => {
    const opened: Destinations[] = [];
    try {
      for (const { plan } of sets) for await (const each of openAnsweringServers(run.ctx, plan)) opened.push(each);
      const pending = (await mapConcurrent(opened, (each) => listPending(run.ctx, each))).flat();
      await assertRoom(run.ctx, pending, accept.includes(LOW_DISK));
      if (!isWaived(run, PERMISSIONS_CHECK)) for (const each of pending) await assertLocales(each);
      for (const each of pending) await assertRights(run, each, accept.includes(LOCKED_OUT));
      const isAllChecked =
        opened.flatMap(({ all }) => all).length === sets.flatMap(({ plan }) => listDumpComponents(plan)).length;
      return isAllChecked || run.isDryRun !== true ? DONE : cannotTell('a server does not answer yet');
    } finally {
      await Promise.all(opened.map((each) => each.close()));
    }
  },
});

async function* openAnsweringServers(ctx: Context, plan: RestorePlan): AsyncGenerator<Destinations> {
  const loaded = plan.components.filter(({ target }) => target.kind === 'database');
  if (loaded.length === 0) return;
  const sources = await resolvePlanSources(ctx, plan);
  // The check of the plan has refused a component that the config lacks.
  const source = (component: string) => sources.get(component) as PostgresSource;
  for (const components of Map.groupBy(loaded, ({ component }) => formatServerAddress(source(component))).values()) {
    try {
      yield await openDestinations({ ...plan, components }, { source, environment: ctx.childEnv });
    } catch (error) {
      if (!(error instanceof CaptureFailed)) throw error;
      if (!(error instanceof LoginRefused || error instanceof WrongPassword)) continue;
      // A new server may lack the user. The plan has the statements that create it.
      const statements = (plan.foreseen ?? []).filter(({ when, make }) => when === 'before' && !make.startsWith('--'));
      if (statements.length === 0) throw error;
      const make = statements.map((each) => each.make).join(' ');
      throw new NotReadyToRestore(plan.node, [{ what: 'a login', why: error.message, make }], error.remedy);
    }
  }
}

async function listPending(ctx: Context, { plan, all }: Destinations): Promise<PendingRestore[]> {
  const states = await mapConcurrent(all, async (each) => [each, await queryNextStepOrThrow(each)] as const, 1);
  return listPendingRestores(states, await loadSetOfPlan(ctx, await openPlanVault(ctx, plan), plan));
}

/** The nodes of a network may share a server. */
async function assertRoom(ctx: Context, pending: readonly PendingRestore[], acceptsLowDisk: boolean): Promise<void> {
  for (const [address, onServer] of Map.groupBy(pending, ({ destination }) => destination.target.server)) {
    const server = onServer[0]?.destination.server;
    const room = await measureRoom(onServer, acceptsLowDisk);
    if (server === undefined || room === undefined || room.free >= room.needed) continue;

    const unfinished = (await server.listDatabases()).flatMap(({ name, comment }) => {
      const mark = parseRestoreMark(comment);
      const isOfNode = onServer.some(({ destination }) => mark?.set.startsWith(`${destination.plan.node}/`));
      return isOfNode && mark?.state === 'restoring' && onServer.every(({ beside }) => beside !== name) ? name : [];
    });
    const remove = unfinished.length === 0 ? undefined : formatRemoveCommand(ctx, unfinished);
    throw new NoRoomToRestore(`the server at ${address}`, room, remove);
  }
}

async function assertLocales({ destination: { server, component }, receipt }: PendingRestore): Promise<void> {
  const missing = await server.listMissingLocales(parseDatabaseOptions(receipt?.notes['database'] ?? ''));
  if (missing.length === 0) return;

  const title = `the server of ${component.component} has its database’s locale`;
  const remedy = `Install it on the server’s machine, as with locale-gen, restart PostgreSQL, and run this again. To use the server’s default, which may sort text differently, add --done ${PERMISSIONS_CHECK}.`;
  throw new ConditionFailed({ title, remedy }, `${missing.map(({ what }) => what).join(' and ')} is missing`);
}

async function assertRights(
  { ctx, identity }: RunState,
  pending: PendingRestore,
  acceptsLockout: boolean,
): Promise<void> {
  const { plan, server, target } = pending.destination;
  // Without its database no node works, and a later step lists all that a new server needs.
  if ((await server.queryOwnership(target.database)) === undefined) return;
  await assertOwnership(pending.destination);
  const decrypt = await openDecryption(ctx, identity);
  const vault = await openPlanVault(ctx, plan);
  // The room is checked for all databases of a server together.
  await requireRestoreReadiness([pending], {
    vault,
    acceptsLockout,
    acceptsLowDisk: true,
    ...(decrypt && { decrypt }),
  });
}
