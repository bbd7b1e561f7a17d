import { type DatabasePlan } from '#core/restore/database-plan.ts';
import { type ChosenPart, listIdsSourcesFirst, listRestoredParts } from '#core/restore/network-plan.ts';
import { getDatabaseNamesByComponent } from '#core/restore/plan.ts';
import { DONE, guardSteps, notDone, type StepCheck } from '#core/restore/steps.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { admitsNoClient } from '#io/postgres/failures.ts';
import { type Context, findConfiguredContext } from '../../shared/context.ts';
import type { KindSteps, Recovering } from '../contracts/kind.ts';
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
import { buildStartupSteps } from './start.ts';
import { describeEffort, summarizeRecovery } from './summary.ts';

/** The recovery of a node with databases, or of several that must fit together. */
export async function buildDatabaseRecovery(source: StepSource, plan: DatabasePlan): Promise<Recovery> {
  const { sets, nodes } = await resolveRecoveredNodes(source, plan);
  const names = nodes.map(({ name }) => name);
  const backups = await buildBackupSteps(source, plan.stored, names, async (run, node) => {
    for (const each of kinds) await each.beforeBackup?.(run, node);
  });
  const needs = await buildLedgerNeeds(source, plan, nodes);
  const down = nodes.toReversed().map(requireDown);
  // A node that waits for its lost database shows no sign, and writes as soon as that is back.
  const heldDown = down.map((each) => ({ ...each, isPartial: true }));
  const guardActs = (some: readonly Step[]) =>
    some.flatMap((step) => (step.requires === undefined ? step : guardSteps(heldDown, [step])));
  const recovering: Recovering = {
    source,
    plan,
    sets,
    nodes,
    down: heldDown,
    reviewPoints: (isBegun) => buildPointSteps(source, plan, isBegun),
  };
  const kinds = await mapConcurrent(
    RESTORE_KINDS,
    async (kind): Promise<KindSteps> => kind.buildSteps?.(recovering) ?? {},
  );
  const late = listLateWriteConditions(recovering);
  const otherStops = kinds.flatMap((each) => each.stop ?? []);
  const neighbors = buildNeighborGuards(recovering, otherStops);
  const guardSwitch = (step: Step): Step =>
    step.requires === undefined
      ? step
      : { ...step, requires: [...step.requires, ...neighbors.unswitched, ...late.unswitched] };
  const serving = [...kinds.flatMap((each) => each.restored ?? []), ...nodes.flatMap(listServerConditions)];
  const restored = [...serving, ...sets.map(requireInPlace)];
  const ready = [
    ...restored,
    ...kinds.flatMap((each) => each.ready ?? []),
    ...late.switched,
    ...neighbors.restored,
    ...listPositionConditions(plan, nodes),
  ];
  const { start, moving } = buildStartupSteps(nodes, plan);
  const groups = await buildGroupSteps(source, plan, nodes);
  const compare = addLedgerNotes(buildCompareSteps(source, plan, plan.file, nodes), needs);
  const steps: Step[] = [
    ...kinds.flatMap((each) => each.check ?? []),
    ...buildPlanSteps(source, sets),
    ...needs.flatMap(({ version }) => version.map((step) => ({ ...step, phase: 'check' as const }))),
    backups.pause,
    ...otherStops,
    ...nodes.toReversed().map(buildStopStep),
    ...kinds.flatMap((each) => each.restore ?? []),
    ...guardActs(nodes.flatMap((node) => buildStorageSteps(kinds, node))),
    ...kinds.flatMap((each) => each.prepare ?? []),
    ...guardSteps(
      [...heldDown, ...late.unswitched, ...serving],
      sets.map((set) => buildDataStep(source, set)),
    ),
    ...needs.flatMap(({ databases }) => databases),
    ...guardSteps([...down, ...restored], [...compare, ...kinds.flatMap((each) => each.archive ?? [])]),
    ...kinds.flatMap((each) => each.switch ?? []).map(guardSwitch),
    ...guardSteps([...down, ...ready], [...needs.flatMap(({ beforeStart }) => beforeStart), ...groups.compare]),
    ...guardSteps(ready, [...groups.surroundStart(start), ...moving]),
    ...guardSteps(
      [...ready, ...nodes.map(requireAlive)],
      [...kinds.flatMap((each) => each.backup ?? []), ...addReadinessSteps(backups.resume, needs)],
    ),
  ].map(groups.amend);
  const { after, listSettled } = selectClosingItems(plan.advice, nodes, steps);
  const { summary, loses, overview, cleanUp } = summarizeRecovery(recovering);
  const notices = needs.flatMap((each) => each.notices);
  return {
    nodes: names,
    overview,
    summary: [...summary, ...kinds.flatMap((each) => each.summary ?? []), ...(await describeEffort(source, nodes))],
    facts: [...needs.flatMap(({ facts }) => facts), ...notices.map(({ message }) => message)],
    notices,
    loses,
    preconditions: [
      ...nodes.flatMap(listProbeConditions),
      ...kinds.flatMap((each) => each.preconditions ?? []),
      ...nodes.flatMap(listClientConditions),
      ...neighbors.first,
      ...late.first,
    ],
    inspections: [...kinds.flatMap((each) => each.inspect ?? []), ...neighbors.inspections],
    steps,
    after: [
      // The items of a node's plan cover the waits. A plan that restores only servers has none.
      ...describeAfterStart(plan.advice.length === 0 ? plan : { ...plan, waits: [] }),
      ...after,
      ...kinds.flatMap((each) => each.after ?? []),
      ...describeUnseenMediators(nodes),
      ...groups.after,
    ],
    cleanUp,
    probedSets: nodes.flatMap((node) => (node.config?.probe === undefined ? [] : node.sets.map((set) => set.plan))),
    listSettled,
    listFindings: combineFindings(needs),
  };
}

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
