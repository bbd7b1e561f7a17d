import { hasRequestedProbe } from '#config/aws/probes.ts';
import { ProbeRefused, ProbeUnavailable } from '#core/aws/probe.ts';
import { LedgerholdError, readOrElse } from '#core/errors.ts';
import { GAP_BEGAN_AT, RESTORED_AT, STOPPED_AT_MS } from '#core/restore/notes/databases.ts';
import { UNMADE_CHECK } from '#core/restore/notes/run.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { getTargetForm } from '#core/restore/targets.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { type PostgresSource } from '#io/postgres/connection.ts';
import { LoginRefused, WrongPassword } from '#io/postgres/errors.ts';
import { admitsNoClient, isRoleMissing } from '#io/postgres/failures.ts';
import type { DatabaseClient } from '#io/postgres/servers/clients.ts';
import { listComponentsWithOwnRecords } from '#protocols/schema/resumes.ts';
import { openRdsDatabase } from '../../shared/databases/database-readers.ts';
import { findRdsTarget, toRdsComponent } from '../../shared/databases/rds-database.ts';
import type { RunCondition, RunState, Step } from '../contracts/recovery.ts';
import { isInUse, mayBeNode, requireNoOtherClients } from '../deployment/clients.ts';
import { checkDeploymentDown, defineStopStep } from '../deployment/control.ts';
import { findSetOf, listClients, openRestoredDatabases, type RecoveredNode } from '../deployment/node.ts';
import { describeStopped, listPartialDirections, restoresOnlyOwnRecords } from '../deployment/partial-stop.ts';
import { RESTORE_KINDS } from '../kinds/kinds.ts';
import { isDoneByHand } from '../shared/confirmations.ts';
import { resolveSourcesWithSuperuserLogin } from '../shared/sources.ts';
import { ignoreOutOfReach } from '../shared/unread.ts';
import { assertNoChangesSincePlan } from '../survey/changes.ts';
import { checkDeployed, getStartTime, isCantonNode, noteRestart, readPositions } from './moving.ts';

export function buildStopStep(node: RecoveredNode): Step {
  const { name, protocol, control } = node;
  const otherwise = listPartialDirections(node, 'stop') ??
    protocol.restore.steps?.stop ?? [
      byHand('stop the node', `nothing may write to the databases of ${name}; PostgreSQL keeps running`),
      byHand('check that it has stopped', 'the network does not refuse a second copy of a running node'),
    ];
  return {
    ...defineStopStep(name, control, ...otherwise),
    title: `Stop ${describeStopped(node)}`,
    check: async (run) => {
      const seen = await checkDown(run, node, run.notes.has(RESTORED_AT) ? mayBeNode : blocksRestore);
      if (seen.state === 'not-done') run.notes.delete(STOPPED_AT_MS, name);
      // A node that crashes has no connection between two starts.
      const mayRestart = seen.state === 'done' && run.ctx.invocation?.unaskedNodes?.includes(name) === true;
      return mayRestart ? cannotTell('nothing is connected, but its deployment may start it again') : seen;
    },
  };
}

interface NodeClient extends DatabaseClient {
  /** Its database comes from a backup, and is renamed or marked on its server. */
  readonly isOnReplacedDatabase: boolean;
}

/** A restore from the archived log stops the whole server, so a read-only client does not block it. */
const blocksRestore = (client: NodeClient): boolean => client.mayWrite || client.ours || client.isOnReplacedDatabase;

/** Leaves out RDS. A lost server has no clients. */
async function listNodeClients({ ctx }: RunState, node: RecoveredNode): Promise<NodeClient[]> {
  const { prepared } = node;
  const found = await mapConcurrent(node.parts, async ({ component }) => {
    const source = prepared?.databases.get(component);
    if (prepared === undefined || source === undefined) return [];

    const set = findSetOf(node, component);
    const target = set?.plan.components.find((each) => each.component === component)?.target;
    // A restore on the node's own server can be undone only if it renames the old database.
    const blocksRename = target !== undefined && 'server' in target && getTargetForm(target).isUndoable === true;
    const list = (login: PostgresSource) => listClients(ctx, login, { blocksRename });
    const clients = await list(source).catch(async (error: unknown) => {
      if (admitsNoClient(error)) return [];
      if (!(error instanceof LoginRefused || error instanceof WrongPassword)) throw error;

      // A new server lacks the node's role until the restore creates it.
      const superuser = (await resolveSourcesWithSuperuserLogin(ctx, prepared)).get(component);
      if (superuser !== undefined && superuser !== source) return list(superuser);
      if (isRoleMissing(error)) return [];
      throw error;
    });
    return clients.map((client) => ({ ...client, isOnReplacedDatabase: set !== undefined }));
  });
  return found.flat();
}

export function listClientConditions(node: RecoveredNode): RunCondition[] {
  if (!node.parts.some(({ component }) => node.prepared?.databases.has(component))) return [];
  const listBlocking = (run: RunState) =>
    readOrElse(
      async () => (await listNodeClients(run, node)).filter(blocksRestore),
      (failure) => failure.message,
    );
  return [requireNoOtherClients(`clients-${node.name}`, node.name, listBlocking)];
}

/** Without its probe, the recovery would be blind once the node is down. A default probe blocks no recovery. */
export function listProbeConditions({ name, config, parts, prepared }: RecoveredNode): RunCondition[] {
  if (config === undefined || !hasRequestedProbe(config)) return [];
  const read = async ({ ctx }: RunState): Promise<StepCheck> => {
    for (const { component } of parts.filter((each) => prepared?.databases.has(each.component) !== true)) {
      try {
        await openRdsDatabase(ctx, toRdsComponent(config, component)).listClients();
      } catch (error) {
        // A database that does not answer may be the reason for the recovery.
        if (!(error instanceof LedgerholdError)) throw error;
        if (error.cause instanceof ProbeUnavailable || error.cause instanceof ProbeRefused) throw error;
      }
    }
    return DONE;
  };
  const remedy = 'Repair the probe, and run this again.';
  return [{ id: `probe-${name}`, title: `the probe of ${name} answers`, read, remedy, answeredBy: 'compare' }];
}

const checkOwnDeploymentDown = async ({ ctx }: RunState, node: RecoveredNode): Promise<StepCheck | undefined> =>
  node.keepsOthersRunning === true ? undefined : checkDeploymentDown(ctx, node.name);

/** A person has confirmed that no copy runs, so this looks only for signs of one. */
async function checkDown(run: RunState, node: RecoveredNode, counts: typeof blocksRestore): Promise<StepCheck> {
  const { ctx, notes } = run;
  const { prepared, sets } = node;
  const clients = (await listNodeClients(run, node)).filter(counts).map(({ text }) => text);
  if (clients.length > 0) return notDone(`its databases are in use by ${clients.join(', ')}`);
  const deployed = (await checkOwnDeploymentDown(run, node)) ?? DONE;
  if (deployed.state === 'not-done') return deployed;
  for (const { plan } of notes.has(RESTORED_AT) ? [] : sets) await assertNoChangesSincePlan(ctx, plan, prepared);
  for (const kind of RESTORE_KINDS) {
    const unused = (await kind.checkUnused?.(run, node)) ?? DONE;
    if (unused.state !== 'done') return unused;
  }
  return deployed;
}

export const requireDown = (node: RecoveredNode): RunCondition => ({
  id: `down-${node.name}`,
  title: `${node.name} is down`,
  read: async (run) => noteRestart(run, node, await checkDown(run, node, mayBeNode)),
  remedy: `Turn off what starts ${node.name}, such as a supervisor or a GitOps controller, and run this again.`,
  restoredBy: [`stop-${node.name}`],
  answeredBy: `stop-${node.name}`,
});

export async function isPartlyRunning(run: RunState, node: RecoveredNode): Promise<boolean> {
  for (const each of openRestoredDatabases(run.ctx, node).filter(isCantonNode))
    if (await isInUse(each).catch(ignoreOutOfReach)) return true;
  return false;
}

/** For a deployment's start, which knows only of its own copy. */
export const requireNoOtherCopy = (node: RecoveredNode, start: string): RunCondition => ({
  id: `only-copy-${node.name}`,
  title: `no other copy of ${node.name} runs`,
  read: async (run) => {
    // Only this command's `--done` counts: without it, the deployment starts its own copy.
    if (run.done?.includes(start) === true || !(await isPartlyRunning(run, node))) return DONE;

    const down = await checkDeploymentDown(run.ctx, node.name);
    if (down?.state === 'unknown') return cannotTell(`its database is in use, and ${down.detail}`);
    return down?.state === 'done' ? notDone('its database is in use while its deployment runs nothing') : DONE;
  },
  remedy: `Stop that copy for good, and run this again. If it is the one that you want, add --done ${start} instead.`,
});

/** A node that runs holds connections. Apps of others may run elsewhere, so the node is up without them. */
async function checkRunning(
  run: RunState,
  node: RecoveredNode,
  withApps: boolean,
): Promise<[StepCheck, idle: string[]]> {
  const databases = openRestoredDatabases(run.ctx, node);
  if (databases.length === 0) return [cannotTell('its databases cannot be reached'), []];
  const own = databases.filter((each) => isCantonNode(each) || (withApps && each.role.endsWith('-app')));
  const idle: string[] = [];
  for (const each of own.length > 0 ? own : databases) if (!(await isInUse(each))) idle.push(each.component);
  return [idle.length === 0 ? DONE : notDone(`nothing is connected to the database of ${idle.join(', ')}`), idle];
}

/** At each start Canton connects for a moment, and then lets go of its database: for half as long as it took to connect. */
const START_GAP_MS = { min: 30_000, max: 120_000 };

/** The check of a start step. Each start may have its own gap. */
export async function checkStarted(run: RunState, node: RecoveredNode, withApps: boolean): Promise<StepCheck> {
  run.notes.delete(GAP_BEGAN_AT, node.name);
  const [seen] = await checkRunning(run, node, withApps);
  return seen.state === 'done' && withApps ? checkRestoredInUse(run, node) : seen;
}

/**
 * In RDS, the old database keeps running beside the restored one. So every component, also an app of others, must be
 * connected to its restored database, and none to the old one. A component without a login is listed as unchecked.
 */
async function checkRestoredInUse(run: RunState, node: RecoveredNode): Promise<StepCheck> {
  const databases = openRestoredDatabases(run.ctx, node);
  // The parts also include the node's keys, which the config does not list as a component.
  const isDatabase = (component: string) =>
    node.config === undefined || Object.hasOwn(node.config.components, component);
  const isInRds = (component: string) => isDatabase(component) && node.prepared?.databases.has(component) !== true;

  const startedLater = restoresOnlyOwnRecords(node) ? [] : listComponentsWithOwnRecords(node.config);

  const problems: string[] = [];
  for (const { component } of node.parts.filter((each) => isInRds(each.component))) {
    const id = `${node.name}/${component}`;
    const restored = databases.find((each) => each.component === component);
    if (restored === undefined) {
      run.notes.set(UNMADE_CHECK, `uses-${id}`, `Make sure that ${id} uses its restored database`);
      continue;
    }
    const clients = (await restored.listClients()).filter(mayBeNode).map(({ text }) => text);
    if (clients.length === 0 && !startedLater.includes(component))
      problems.push(`nothing is connected to the database of ${component}`);
    const { name, writers = [] } = (await findOldWriters(run, node, component)) ?? {};
    // Just after the renames, both names may still lead to the same server.
    const others = writers.filter((text) => !clients.includes(text));
    if (others.length > 0)
      problems.push(`the old database of ${component}, ${name}, is in use by ${others.join(', ')}`);
  }
  return problems.length === 0 ? DONE : notDone(problems.join('; '));
}

/** An old database that is gone or down has no writers. */
async function findOldWriters({ ctx, notes }: RunState, node: RecoveredNode, component: string) {
  const target = findRdsTarget(findSetOf(node, component)?.plan, component);
  if (target?.replaces?.resourceId === undefined || node.config === undefined) return undefined;
  const name = target.replaces.keptAs;
  // Outside the recovery's access, its silence does not count as a failure of the probe.
  const { databaseAccess: _, ...outside } = ctx;
  const old = openRdsDatabase(outside, toRdsComponent(node.config, component), { identifier: name });
  const clients = await old.listClients().catch((error: unknown) => {
    // The old database has the passwords of its time, and a probe knows only today's. Then only a person can look.
    if (error instanceof WrongPassword || error instanceof ProbeRefused) {
      const title = `Make sure that nothing uses the old database ${name} (${error.message})`;
      notes.set(UNMADE_CHECK, `old-unused-${node.name}/${component}`, title);
    } else ignoreOutOfReach(error);
    return [];
  });
  return { name, writers: clients.filter(mayBeNode).map(({ text }) => text) };
}

/** A node has crashed if its deployment says so, if it had an event already, or if the gap is too long or comes back. */
async function mayBeStarting(run: RunState, node: RecoveredNode, idle: readonly string[]): Promise<boolean> {
  if (!node.parts.some(isCantonNode)) return false;
  const now = run.ctx.clock.now();
  const since = getStartTime(run, node);
  const began = run.notes.getOrSet(GAP_BEGAN_AT, node.name, now).getTime();
  const limit = began - since > START_GAP_MS.min ? Math.min(began - since, START_GAP_MS.max) : START_GAP_MS.min;
  if (now.getTime() - began > limit) return false;
  if (!isDoneByHand(run, `start-${node.name}`) && (await checkOwnDeploymentDown(run, node))?.state === 'done')
    return false;
  return !(await readPositions(run.ctx, node)).some(
    ({ id, time = 0 }) => time > since && idle.some((component) => id === `${node.name}/${component}`),
  );
}

/** `start`: the step that has started what must run. */
export function requireRunning(node: RecoveredNode, start = `start-${node.name}`): RunCondition {
  const { name, control } = node;
  // After a stop, no start command can make a second copy.
  const again = [...(control?.isRepeatable === false ? ['stop'] : []), 'start-nodes', 'start', 'moving', 'ready'];
  return {
    id: `up-${name}`,
    title: `${name} stays up`,
    read: async (run) => {
      const [seen, idle] = await checkRunning(run, node, start === `start-${name}`);
      return idle.length > 0 && (await mayBeStarting(run, node, idle))
        ? { ...notDone(`${seen.detail}, as happens while Canton starts`), isPassing: true }
        : noteRestart(run, node, seen);
    },
    remedy: `Correct what the log of ${name} gives as the cause, and run this again.`,
    restoredBy: again.map((step) => `${step}-${name}`),
    answeredBy: start,
  };
}

/** A connection pooler keeps the connections of a node that has died, so its deployment is asked too. */
export function requireAlive(node: RecoveredNode): RunCondition {
  const running = requireRunning(node);
  const read = async (run: RunState) => {
    const deployed = await checkDeployed(run, node);
    return deployed?.state === 'not-done' ? noteRestart(run, node, deployed) : running.read(run);
  };
  return { ...running, read, mustLast: true };
}
