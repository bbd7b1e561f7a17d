import { type DatabasePlan } from '#core/restore/database-plan.ts';
import { type ChosenPart, listIdsSourcesFirst, listRestoredParts } from '#core/restore/network-plan.ts';
import { getDatabaseNamesByComponent } from '#core/restore/plan.ts';
import { DONE, guardSteps, notDone, type StepCheck } from '#core/restore/steps.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { admitsNoClient } from '#io/postgres/failures.ts';
import { type Context, findConfiguredContext } from '../../shared/context.ts';
import type { GroupSteps } from '../contracts/groups.ts';
import type { KindSteps, Recovering } from '../contracts/kind.ts';
import type { LedgerNeeds } from '../contracts/ledger.ts';
import type { Recovery, RunCondition, RunState, Step, StepSource } from '../contracts/recovery.ts';
import { commandsOrPerson } from '../deployment/control.ts';
import { listClients, type RecoveredNode, readPlannedSet, resolveRecoveredNode } from '../deployment/node.ts';
import { keepOthersRunning } from '../deployment/partial-stop.ts';
import { RESTORE_KINDS } from '../kinds/kinds.ts';
import { describeAfterStart, formatPartId } from '../shared/wording.ts';
import { listConfiguredDatabasesWithInvariants, listInvariants } from '../survey/parts.ts';
import { buildBackupSteps } from './backups.ts';
import { selectClosingItems } from './closing.ts';
import { buildDataStep, buildPlanSteps, requireInPlace } from './data.ts';
import { listLateWriteConditions } from './late-writes.ts';
import {
  addLedgerNotes,
  addReadinessSteps,
  buildGroupSteps,
  buildLedgerNeeds,
  combineFindings,
} from './ledger-needs.ts';
import { describeUnseenMediators } from './moving.ts';
import { buildNeighborGuards } from './neighbors.ts';
import { buildPointSteps } from './points.ts';
import { buildCompareSteps, listPositionConditions } from './positions.ts';
import { buildStopStep, listClientConditions, listProbeConditions, requireAlive, requireDown } from './running.ts';
import { inspectSecrets } from './secrets.ts';
import { buildStartupSteps } from './start.ts';
import { describeEffort, summarizeRecovery } from './summary.ts';
import { addUnprotection, inspectProtections } from './writable.ts';

/** The recovery of a node with databases, or of several that must fit together. */
export async function buildDatabaseRecovery(source: StepSource, plan: DatabasePlan): Promise<Recovery> {
  const { sets, nodes } = await resolveRecoveredNodes(source, plan);
  const names = nodes.map(({ name }) => name);
  const recovering: Recovering = {
    source,
    plan,
    sets,
    nodes,
    // A node that waits for its lost database shows no sign, and writes as soon as that is back.
    down: nodes.toReversed().map((node) => ({ ...requireDown(node), isPartial: true })),
    reviewPoints: (isBegun) => buildPointSteps(source, plan, isBegun),
  };

  const backups = await buildBackupSteps(source, plan.stored, names, async (run, node) => {
    for (const each of kinds) await each.beforeBackup?.(run, node);
  });
  const needs = await buildLedgerNeeds(source, plan, nodes);
  const kinds = await mapConcurrent(
    RESTORE_KINDS,
    async (kind): Promise<KindSteps> => kind.buildSteps?.(recovering) ?? {},
  );
  const groups = await buildGroupSteps(source, plan, nodes);
  const late = listLateWriteConditions(recovering);
  const neighbors = buildNeighborGuards(recovering, collect(kinds, 'stop'));
  const startup = buildStartupSteps(nodes, plan);

  const steps = listSteps({ ...recovering, backups, needs, kinds, groups, late, neighbors, startup });
  const { after, listSettled } = selectClosingItems(plan.advice, nodes, steps);
  const { summary, loses, overview, cleanUp } = summarizeRecovery(recovering);
  const notices = collect(needs, 'notices');
  return {
    nodes: names,
    overview,
    summary: [...summary, ...collect(kinds, 'summary'), ...(await describeEffort(source, nodes))],
    facts: [...collect(needs, 'facts'), ...notices.map(({ message }) => message)],
    notices,
    loses,
    preconditions: [
      ...nodes.flatMap(listProbeConditions),
      ...collect(kinds, 'preconditions'),
      ...nodes.flatMap(listClientConditions),
      ...neighbors.first,
      ...late.first,
    ],
    inspections: [
      ...kinds.flatMap((each) => each.inspect ?? []),
      ...neighbors.inspections,
      (run) => inspectSecrets(run, nodes),
      (run) => inspectProtections(run, recovering),
    ],
    steps,
    after: [
      // The items of a node's plan cover the waits. A plan that restores only servers has none.
      ...describeAfterStart(plan.advice.length === 0 ? plan : { ...plan, waits: [] }),
      ...after,
      ...collect(kinds, 'after'),
      ...describeUnseenMediators(nodes),
      ...groups.after,
    ],
    cleanUp,
    probedSets: nodes.flatMap((node) => (node.config?.probe === undefined ? [] : node.sets.map((set) => set.plan))),
    listSettled,
    listFindings: combineFindings([startup, ...needs, ...kinds]),
  };
}

/** Everything that adds steps or conditions to a recovery. */
interface Contributions extends Recovering {
  readonly backups: Awaited<ReturnType<typeof buildBackupSteps>>;
  readonly needs: readonly LedgerNeeds[];
  readonly kinds: readonly KindSteps[];
  readonly groups: GroupSteps;
  readonly late: ReturnType<typeof listLateWriteConditions>;
  readonly neighbors: ReturnType<typeof buildNeighborGuards>;
  readonly startup: ReturnType<typeof buildStartupSteps>;
}

/** The order of a recovery. Each row has steps, and the conditions that must hold before each of them. */
function listSteps(all: Contributions): Step[] {
  const { source, plan, sets, nodes, backups, needs, kinds, groups } = all;
  const guard = listGuards(all);
  const { start, moving } = all.startup;

  const versions = collect(needs, 'version').map((step): Step => ({ ...step, phase: 'check' }));
  const stops = nodes.toReversed().map(buildStopStep);
  const storage = nodes.flatMap((node) => buildStorageSteps(kinds, node));
  const data = sets.map((set) => buildDataStep(source, set));
  const compare = addLedgerNotes(buildCompareSteps(source, plan, plan.file, nodes), needs);

  const order: (readonly Step[])[] = [
    // Check, while the nodes still run.
    collect(kinds, 'check'),
    buildPlanSteps(source, sets),
    versions,

    // Stop.
    [backups.pause],
    collect(kinds, 'stop'),
    stops,

    // Restore whole servers, then volumes, then databases.
    collect(kinds, 'restore'),
    guardActs(storage, { before: all.down }),
    collect(kinds, 'prepare'),
    guardSteps(guard.load, data),
    collect(needs, 'databases'),

    // Compare the restored data, and lead the nodes to it.
    guardSteps(guard.compare, addUnprotection(compare, nodes)),
    guardSteps(guard.compare, collect(kinds, 'archive')),
    guardActs(collect(kinds, 'switch'), { after: guard.switch }),
    guardSteps(guard.beforeStart, collect(needs, 'beforeStart')),
    guardSteps(guard.beforeStart, groups.compare),

    // Start.
    guardSteps(guard.start, groups.surroundStart(start)),
    guardSteps(guard.start, moving),

    // Back up the running nodes.
    guardSteps(guard.running, collect(kinds, 'backup')),
    guardSteps(guard.running, addReadinessSteps(backups.resume, needs)),
  ];
  return order.flat().map(groups.amend);
}

/** The conditions of each stage, in the order in which they are read. */
function listGuards({ plan, sets, nodes, down: heldDown, kinds, late, neighbors }: Contributions) {
  const down = nodes.toReversed().map(requireDown);
  const serving = [...collect(kinds, 'restored'), ...nodes.flatMap(listServerConditions)];
  const restored = [...serving, ...sets.map(requireInPlace)];
  const ready = [
    ...restored,
    ...collect(kinds, 'ready'),
    ...late.switched,
    ...neighbors.restored,
    ...listPositionConditions(plan, nodes),
  ];

  return {
    load: [...heldDown, ...late.unswitched, ...serving],
    compare: [...down, ...restored],
    switch: [...neighbors.unswitched, ...late.unswitched],
    beforeStart: [...down, ...ready],
    start: ready,
    running: [...ready, ...nodes.map(requireAlive)],
  };
}

/** Joins one list of each kind of backup, or of each node's ledger. */
const collect = <Key extends string, Share extends Partial<Record<Key, readonly unknown[]>>>(
  shares: readonly Share[],
  key: Key,
): NonNullable<Share[Key]>[number][] => shares.flatMap((share): readonly unknown[] => share[key] ?? []);

/** Adds conditions only to the steps that change data, which are those that have `requires`. */
const guardActs = (
  steps: readonly Step[],
  { before = [], after = [] }: Partial<Record<'before' | 'after', readonly RunCondition[]>>,
): Step[] =>
  steps.map((step) =>
    step.requires === undefined ? step : { ...step, requires: [...before, ...step.requires, ...after] },
  );

export async function resolveRecoveredNodes(
  source: StepSource,
  plan: DatabasePlan,
): Promise<Pick<Recovering, 'sets' | 'nodes'>> {
  const ctx = findConfiguredContext(source.ctx);
  const sets = await Promise.all(plan.restores.map((each) => readPlannedSet(source.vault, each.plan, each.file)));
  const nodes = await mapConcurrent(
    [...Map.groupBy(listPartsInOrder(ctx, plan), ({ node }) => node)],
    ([name, parts]) =>
      resolveRecoveredNode(source, plan.network, { name, parts, sets: sets.filter((set) => set.plan.node === name) }),
  );
  return { sets, nodes: nodes.map(keepOthersRunning) };
}

/** Sources come before what reads from them. */
function listPartsInOrder(ctx: Context | undefined, plan: DatabasePlan): ChosenPart[] {
  if (ctx === undefined || plan.node !== undefined) return listRestoredParts(plan);
  const names = plan.parts.map(({ node }) => node);
  const configured = listConfiguredDatabasesWithInvariants(ctx, names);
  const order = listIdsSourcesFirst(configured, listInvariants(configured));
  return listRestoredParts(plan).toSorted((a, b) => order.indexOf(formatPartId(a)) - order.indexOf(formatPartId(b)));
}

/** A reboot stops PostgreSQL too. Empty if the deployment cannot start it: then the run waits for it. */
function listServerConditions(node: RecoveredNode): RunCondition[] {
  const { name, control, deployment } = node;
  if ((control?.postgres ?? deployment.compose) === undefined) return [];
  return [
    {
      id: `answers-postgres-${name}`,
      title: `the PostgreSQL of ${name} answers`,
      read: (run) => checkPostgres(run, node),
      remedy: 'Start that PostgreSQL, and run this again.',
      // The stop of Docker Compose ends with a start of PostgreSQL.
      restoredBy: [`${control?.postgres === undefined ? 'stop' : 'postgres'}-${name}`],
    },
  ];
}

const listPlacedComponents = ({ sets }: RecoveredNode): string[] =>
  sets.flatMap(({ plan }) => [...getDatabaseNamesByComponent(plan).keys()]);

async function checkPostgres({ ctx }: RunState, node: RecoveredNode): Promise<StepCheck> {
  for (const source of listPlacedComponents(node).flatMap(
    (component) => node.prepared?.databases.get(component) ?? [],
  )) {
    // A server that refuses the login runs. The next step creates the role.
    const error: unknown = await listClients(ctx, source).catch((cause: unknown) => cause);
    if (!(error instanceof DatabaseUnavailable)) continue;
    // One that is full needs no other start.
    if (!admitsNoClient(error)) throw error;
    return notDone(error.message);
  }
  return DONE;
}

/** Replaces the node's volumes, and has PostgreSQL running for the data step. */
function buildStorageSteps(kinds: readonly KindSteps[], node: RecoveredNode): Step[] {
  const { name, config, control } = node;
  const volumes = kinds.flatMap((each) => each.buildStorage?.(node) ?? []);
  const placed = listPlacedComponents(node);
  const postgres = control?.postgres;
  if (config === undefined || placed.length === 0 || (volumes.length === 0 && postgres === undefined)) return volumes;
  const stop: Step = {
    id: `stop-postgres-${name}`,
    title: `Stop the PostgreSQL of ${name}`,
    phase: 'stop',
    ...commandsOrPerson(postgres?.stop),
  };
  const start: Step = {
    id: `postgres-${name}`,
    title: `Start the PostgreSQL of ${name}`,
    phase: 'stop',
    ...commandsOrPerson(postgres?.start),
    check: (run) => checkPostgres(run, node),
  };
  return [...(volumes.length > 0 && postgres !== undefined ? [stop] : []), ...volumes, start];
}
