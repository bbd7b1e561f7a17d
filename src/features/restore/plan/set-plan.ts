import { randomUUID } from 'node:crypto';
import { type ComponentName, type Instant, toInstant } from '#core/names.ts';
import type { Notice } from '#core/restore/notices.ts';
import { getAgeLimitDeadline } from '#core/restore/objections.ts';
import { isCoveredByPeers, LOCAL_CHANGES_LOSS, PEER_HELP_NOTES } from '#core/restore/peer-help.ts';
import {
  addNotices,
  buildRestorePlan,
  PartialRestore,
  type PlanInput,
  type RestorePlan,
  replaceLosses,
} from '#core/restore/plan.ts';
import { type ComponentNotice, type PlanNotice, toLosses, toNotices } from '#core/restore/plan-notices.ts';
import { findEarliestRestorePoint, toPointInTimePlan } from '#core/restore/points.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import { type ListedStep, toListedStep } from '#core/restore/steps.ts';
import type { CurrentNames } from '#core/restore/targets.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getProtocol } from '#protocols/registry.ts';
import { toVerifiedSet, type VerifiedSet } from '#vault/verify/verified-set.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { VaultContext } from '../../shared/context.ts';
import type { PlannedPart, Planning } from '../contracts/kind.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { addNeeds, findUnfinishedPlan, queryCurrentNames, RESTORE_KINDS } from '../kinds/kinds.ts';
import { type ApplyCommands, formatApplyCommands } from '../shared/commands.ts';
import { prepareNodeWithCapturedNameFallback } from '../shared/prepare-stopped.ts';
import { LOG_END_NOTE } from '../shared/wording.ts';
import { findChangesSinceBackup } from '../survey/changes.ts';
import { buildRecovery, toDeploymentSteps } from './build-recovery.ts';
import { describeFallLosses, type PlannedState, toStateAtPoints, toStateOfBackup } from './falls.ts';
import { adaptToLaterBackup } from './later-backup.ts';
import { describeNewerBackups, describeSurvivors } from './losses.ts';
import type { ChosenSet, PlanSurvey } from './plan-survey.ts';
import { getRestoreSettings, reportSetWarnings, reportWhatStatusHolds } from './set-warnings.ts';

export interface SetPlan extends ApplyCommands {
  readonly plan: RestorePlan;
  /** Where the plan is to be written. */
  readonly file: string;
  readonly steps: readonly ListedStep[];
  /** What the restore needs, such as the version of Splice. */
  readonly facts: readonly string[];
  /** The warnings among `facts`, for programs. */
  readonly notices?: readonly Notice[];
  /** The names that a restore would use now, by component; empty if the databases are unreachable. */
  readonly names: ReadonlyMap<string, CurrentNames>;
  /** When the set becomes too old for a restore. */
  readonly until: Instant;
}

/** A node's plan as the planner leaves it. It has no file yet, and nothing that depends on how it is stored. */
export interface DraftPlan extends Pick<SetPlan, 'plan' | 'names'> {
  readonly chosen: ChosenSet;
  readonly set: VerifiedSet;
  readonly warnings: readonly string[];
}

export function toPlannedState(chosen: ChosenSet, survey: PlanSurvey, { only }: RestorePlanRequest): PlannedState {
  const ofBackup = toStateOfBackup(chosen.backup, chosen.fitting ?? (only === undefined ? undefined : [only]));
  const points = survey.getPoints(chosen);
  return points === undefined ? ofBackup : toStateAtPoints(ofBackup.node, points);
}

/** Turns a choice into a node's plan, and writes nothing. */
export async function planSet(
  ctx: VaultContext,
  request: RestorePlanRequest,
  chosen: ChosenSet,
  survey: PlanSurvey,
): Promise<DraftPlan> {
  const { configured } = survey;
  const points = survey.getPoints(chosen);
  const planning = await openPlanning(ctx, request, chosen, survey);
  const { set, vault } = planning;
  const built = await buildSetPlan(planning, request, { ...chosen, byLog: points !== undefined }, survey.options.now);
  const names = await queryCurrentNames(built, planning);
  const decided =
    points === undefined
      ? built
      : await adaptToLaterBackup(toPointInTimePlan(built, points, sha256), planning, request);
  const fallLosses = await describeFallLosses(vault, toPlannedState(chosen, survey, request));
  const needy = await addNeeds(replaceLosses(decided, [...fallLosses, ...decided.losses]), {
    ctx: configured,
    set,
    options: request,
  });
  const warnings = await reportSetWarnings(planning, needy);
  return { plan: needy, names: names ?? new Map(), chosen, set, warnings };
}

/** Adds the steps and the commands of a plan that is to be stored in `file`. */
export async function finishPlan(
  ctx: VaultContext,
  { identity }: RestorePlanRequest,
  { configured, options: { vault } }: PlanSurvey,
  { plan, names, chosen }: DraftPlan,
  file: string,
): Promise<SetPlan> {
  const { steps, facts, notices = [] } = await buildRecovery({ ctx, vault, identity }, plan, file);
  const { restore: policy } = getRestoreSettings(configured, plan.node).lookupProtocol(plan.protocol);
  return {
    plan: { ...plan, deployment: toDeploymentSteps(configured, plan, steps) },
    file,
    steps: steps.map(toListedStep),
    facts,
    notices,
    names,
    until: toInstant(getAgeLimitDeadline(findEarliestRestorePoint(plan) ?? chosen.backup.takenAt, policy)),
    ...formatApplyCommands(ctx, configured?.config, plan, file, identity),
  };
}

interface NodePlanning extends Planning {
  /** Why the deployment has not confirmed the names of the databases. */
  readonly silent: Error | undefined;
}

async function openPlanning(
  ctx: VaultContext,
  { identity, at }: RestorePlanRequest,
  { backup }: ChosenSet,
  { configured, options: { vault } }: PlanSurvey,
): Promise<NodePlanning> {
  const set = toVerifiedSet(backup.id, backup.status);
  const { network, node: name } = set.manifest.value;
  const known = ctx.access.vault === undefined || configured?.config.network === network ? configured : undefined;
  const { node, silent } = known
    ? await prepareNodeWithCapturedNameFallback(known, requireNamedOrOnlyNode(known.config, name), vault, set.manifest)
    : {};
  return { ctx, vault, set, configured: known, node, silent, identity, usesLogs: at !== undefined };
}

async function buildSetPlan(
  planning: NodePlanning,
  request: RestorePlanRequest,
  { backup, accepted, passedOver, byLog, fitting, peerHelp }: ChosenSet,
  now: Date,
): Promise<RestorePlan> {
  const { ctx, vault, set } = planning;
  const { only, at } = request;
  const wanted: readonly string[] | undefined = fitting ?? (only === undefined ? undefined : [only]);
  const configured = Object.keys(planning.node?.node.components ?? {});
  const kept = configured.filter((name) => request.kept?.includes(`${set.manifest.value.node}/${name}`));
  const others = kept.length === 0 ? undefined : configured.filter((name) => !kept.includes(name));
  const lacking = await reportWhatStatusHolds(planning, backup, wanted ?? others);
  const parts = await chooseTargets(planning);
  const restored = (await findChangesSinceBackup(ctx, vault, set.manifest.value, planning.node)).filter(
    ({ component }) => wanted?.includes(component) ?? true,
  );
  for (const { warning } of restored) if (warning !== undefined) ctx.report({ type: 'warning', message: warning });
  const listNotices = ({ component, notices = [] }: PlannedPart): ComponentNotice[] => {
    const changes = restored.flatMap((each) => (each.component === component ? (each.warning ?? []) : []));
    return [
      ...toNotices('IDENTITY', listIdentityNotes(set, component)),
      ...toNotices('CHANGED_SINCE_BACKUP', changes),
      ...toNotices('NAME_NOT_CONFIRMED', listUnconfirmedNameNotes(planning, component)),
      ...notices,
    ];
  };
  const input: PlanInput = {
    id: randomUUID(),
    createdAt: toInstant(now),
    vault: vault.url,
    manifest: set.manifest,
    digest: sha256,
    artifacts: Object.fromEntries(set.proof.artifacts.map(({ component, artifact }) => [component, artifact])),
    targets: Object.fromEntries(parts.map(({ component, target }) => [component, target])),
    notices: Object.fromEntries(parts.map((part) => [part.component, listNotices(part)])),
    accepted: [...accepted],
    protocol: getProtocol(set.manifest.value.protocol),
    ...(fitting && { fitting }),
    kept,
  };
  let built = addPeerHelp(await buildContinuablePlan(input, only, planning), peerHelp);
  if (byLog && at === 'latest') built = markAsToLogEnd(built);
  const ofKinds = await Promise.all(RESTORE_KINDS.map(async (kind) => kind.plan.listLosses?.(built, planning) ?? []));

  const lacks = lacking.map((name) => `all of ${name}, which the backup does not have`);
  const losses: PlanNotice[] = toLosses('COMPONENT_NOT_IN_BACKUP', lacks);
  const newer = passedOver.filter((each) => !each.backup.expired);
  if (!byLog) losses.push(...toLosses('NEWER_BACKUPS', describeNewerBackups(newer)));
  if (wanted === undefined) losses.push(...toLosses('SURVIVING_DATABASES', await describeSurvivors(planning, built)));
  losses.push(...(isCoveredByPeers(built) ? toLosses('LOCAL_CHANGES', [LOCAL_CHANGES_LOSS]) : built.losses));
  losses.push(...ofKinds.flat());

  const changes = Object.fromEntries(restored.map((each) => [each.component, each.changes]));
  return replaceLosses({ ...built, changes }, losses);
}

function addPeerHelp(plan: RestorePlan, helped: ChosenSet['peerHelp']): RestorePlan {
  const components = plan.components.map((part) => {
    const peerHelp = helped?.get(`${plan.node}/${part.component}`);
    if (peerHelp === undefined) return part;
    return { ...addNotices(part, [{ code: 'PEER_HELP', message: PEER_HELP_NOTES[peerHelp] }]), peerHelp };
  });
  return { ...plan, components };
}

function markAsToLogEnd(plan: RestorePlan): RestorePlan {
  const [first] = listRdsTargets(plan).map(([component]) => component);
  const components = plan.components.map((part) =>
    part.component === first ? addNotices(part, [{ code: 'LOG_END', message: LOG_END_NOTE }]) : part,
  );
  return { ...plan, components, isToLogEnd: true };
}

async function chooseTargets(planning: Planning): Promise<PlannedPart[]> {
  const parts = new Map<string, PlannedPart>();
  for (const kind of RESTORE_KINDS)
    for (const part of await kind.plan.chooseTargets(planning))
      if (!parts.has(part.component)) parts.set(part.component, part);
  return [...parts.values()];
}

/** Builds the plan. With `only`, it may continue a set whose other databases were just restored. */
async function buildContinuablePlan(
  input: PlanInput,
  only: string | undefined,
  planning: Planning,
): Promise<RestorePlan> {
  try {
    return buildRestorePlan({ ...input, ...(only !== undefined && { only }) });
  } catch (error) {
    if (!(error instanceof PartialRestore) || only === undefined) throw error;
    const rest = await findUnfinishedPlan(buildRestorePlan(input), only, planning);
    if (rest === undefined) throw error;
    return rest;
  }
}

/**
 * Notes on what a new node can do with the captured node's identity. Each appears once, at the last component that has
 * it.
 */
function listIdentityNotes({ proof: { protocol, receipts } }: VerifiedSet, wanted: string): string[] {
  const components = new Map<string, string>();
  for (const [component, { end }] of receipts) {
    const reading = end?.value.reading;
    const identity = reading?.status === 'known' ? reading.identity : null;
    const note = identity === null ? undefined : protocol?.restore.identityNote?.(identity);
    if (note !== undefined) components.set(note, component);
  }
  return [...components].flatMap(([note, component]) => (component === wanted ? note : []));
}

/** The note on a database whose name the deployment did not confirm. */
function listUnconfirmedNameNotes({ node, silent }: NodePlanning, component: string): string[] {
  const { postgres } = node?.node.components[component as ComponentName] ?? {};
  if (silent === undefined || postgres?.database === undefined) return [];
  return [`${silent.message}; the database is the one that the backup was taken from`];
}
