import { formatIsoSeconds } from '../../../../core/names.ts';
import { CLOCK_STEP_HAZARDS } from '../../../../core/restore/clock-step.ts';
import type { Choice } from '../../../../core/restore/fit.ts';
import { listPlannedChoices, type PlannedChoices } from '../../../../core/restore/fitting-sets.ts';
import {
  addTransitiveReaders,
  listAffectedPartsReadersFirst,
  type NetworkPlan,
} from '../../../../core/restore/network-plan.ts';
import { expandLostComponents, groupPointsByServer } from '../../../../core/restore/points.ts';
import { type Vault } from '../../../../core/vault.ts';
import { getProtocol } from '../../../../protocols/registry.ts';
import { withReadCache } from '../../../../vault/verify/read-cache.ts';
import { queryOrWarn } from '../../../backup/warn.ts';
import type { Context } from '../../../shared/context.ts';
import { UsageError, warnOfIgnoredOptions } from '../../../shared/usage-error.ts';
import { assertSupportedRequest, type RestorePlanRequest } from '../../contracts/request.ts';
import {
  mapPartIdsToWalArchiveServers,
  mapPointsByComponent,
  type Points,
  resolveRestorePoints,
} from '../../kinds/points.ts';
import { readUnlessVaultLost, retryUnread } from '../../shared/unread.ts';
import { readOutsideMembers } from '../../survey/members.ts';
import { findConflictsWithUnrestoredDatabases } from '../../survey/other-nodes.ts';
import {
  type ConfiguredPart,
  listConfiguredDatabasesWithInvariants,
  listInvariants,
  resolvePartIds,
} from '../../survey/parts.ts';
import { assertNoUnchosenFall, type PlannedState, toStateAtPoints } from '../falls.ts';
import { findBackupTimeAfter } from '../log-route.ts';
import { listSynchronizerCautionsAtPoints } from '../synchronizers.ts';
import { planNetworkRestore } from './plan.ts';
import { getDefaultPlanFolder, type NetworkPlanResult, writeNetworkPlan } from './plan-folder.ts';
import { listOtherNodeCautions } from './vault-nodes.ts';

/**
 * Plans the restore of PostgreSQL servers from the WAL that pgBackRest has archived, for the lost databases and the readers
 * that would be ahead of them. Undefined if the config has no such archive for any of them.
 */
export async function planWalRestoreIfArchived(
  ctx: Context,
  request: RestorePlanRequest,
): Promise<NetworkPlanResult | undefined> {
  const all = listConfiguredDatabasesWithInvariants(ctx);
  const archived = mapPartIdsToWalArchiveServers(all);
  const lost = archived.size === 0 ? undefined : selectLostParts(all, request);
  if (lost === undefined) return undefined;
  const invariants = listInvariants(all);
  const moving = expandLostComponents(lost, archived, (ids) => addTransitiveReaders(all, invariants, ids));
  if (![...moving].some((id) => archived.has(id))) return undefined;
  const parts = all.filter(({ id }) => moving.has(id));
  const others = parts.filter(({ id }) => !archived.has(id));
  const dumped = others.filter(({ id, config, component }) => lost.has(id) && config.components[component]?.postgres);
  if (request.lost === undefined && dumped.length > 0)
    throw new UsageError(
      `${dumped.map(({ id }) => id).join(', ')} must go back too, but the config names no pgBackRest archive`,
      'Write postgres.pgbackrest into the component. Or name the node with --lost: then this component comes from a backup.',
    );
  // A network restore also uses RDS logs and backup sets.
  const { node: _, ...rest } = request;
  const planWithBackups = () => planNetworkRestore(ctx, { ...rest, lost: [...lost] });
  if (others.length > 0 || (request.newerBackups ?? []).length > 0) return planWithBackups();
  assertSupportedRequest(ctx, request, 'servers');
  const order = listAffectedPartsReadersFirst(all, invariants, moving).toReversed();
  const logs = await resolveRestorePoints(ctx, request, parts, invariants, lost);
  if (logs.unlogged.size > 0) return planWithBackups();
  const { full, withRepairs } = request;
  const accept = request.accept?.find((hazard) => !CLOCK_STEP_HAZARDS.some((each) => each === hazard));
  warnOfIgnoredOptions(ctx, { accept, full, withRepairs }, 'pgBackRest restores from its own repository');
  const { points } = logs;

  const now = ctx.clock.now();
  const vault = await ctx.openVault();
  for (const [node, own] of Map.groupBy(parts, (part) => part.node))
    await assertNoKnownFall(vault, request, toStateAtPoints(node, mapPointsByComponent(own, points)));

  const planned = all.map((part) => {
    const backTo = points.get(part.id);
    const choice: Choice = backTo === undefined ? { kind: 'stay' } : { kind: 'time', at: formatIsoSeconds(backTo.at) };
    return { ...part, lost: lost.has(part.id), backTo, choice, rejected: [] };
  });
  const ofSynchronizers = await listSynchronizerCautionsAtPoints(ctx, all, points);
  for (const { text } of ofSynchronizers) ctx.report({ type: 'warning', message: text });

  return writeNetworkPlan(ctx, {
    now,
    vault,
    folder: request.out ?? getDefaultPlanFolder(ctx, now),
    parts: planned,
    servers: groupPointsByServer(points, order),
    checkOptions: request.identity === undefined ? {} : { identity: request.identity },
    outside: await readOutsideMembers(vault, planned, invariants),
    cautions: [
      ...(await listCrossNodeConflictCautions(ctx, request, listPlannedChoices({ parts: planned }), logs.staying)),
      ...(await listCautionsForSetsNewerThanWalGap(ctx, request, parts, points)),
      ...ofSynchronizers.map((caution) => ({ kind: 'set' as const, ...caution })),
    ],
  });
}

/** A log restores a server without the vault, which may have been lost with it. */
const assertNoKnownFall = (vault: Vault, request: RestorePlanRequest, state: PlannedState): Promise<void> =>
  readUnlessVaultLost(
    () => vault,
    () => assertNoUnchosenFall(vault, request, state),
  );

/** Compares the points with the sources that stay, and with the sets of nodes that are only in the vault. */
async function listCrossNodeConflictCautions(
  ctx: Context,
  { identity }: RestorePlanRequest,
  choices: PlannedChoices,
  staying: Points['staying'],
): Promise<NetworkPlan['cautions']> {
  const compare = async () => {
    const verify = { vault: withReadCache(await ctx.openVault()), publicKeys: await ctx.readTrustedKeys() };
    const options = { ...verify, lookupProtocol: getProtocol, signal: ctx.signal, accept: [], now: ctx.clock.now() };
    const conflicts = await findConflictsWithUnrestoredDatabases(ctx, choices, verify, { compared: staying });
    for (const { text } of conflicts) ctx.report({ type: 'warning', message: text });
    return [
      ...conflicts.map(({ about, text }) => ({ kind: 'node' as const, about, text })),
      ...(await listOtherNodeCautions(ctx, identity, choices, options)),
    ];
  };
  // Only warn if the comparison with other nodes fails: a WAL restore needs neither the vault's sets nor a key, and
  // `restore check` compares the positions later.
  return (await queryOrWarn(ctx, 'not compared with other nodes', () => retryUnread(ctx, compare))) ?? [];
}

/** Finds sets that are newer than the point at which a gap in the archive ends the log. */
async function listCautionsForSetsNewerThanWalGap(
  ctx: Context,
  request: RestorePlanRequest,
  parts: readonly ConfiguredPart[],
  points: Points['points'],
): Promise<NetworkPlan['cautions']> {
  const cautions: NetworkPlan['cautions'] = [];
  for (const part of parts) {
    const point = points.get(part.id);
    if (point?.server?.missing === undefined) continue;
    const findNewer = () => findBackupTimeAfter(ctx, request, part, point.at);
    const newer = await queryOrWarn(ctx, 'not compared with its backups', findNewer);
    if (newer === undefined) continue;
    const text = `its newest backup is newer, from ${formatIsoSeconds(newer)}: a plan without --at may lose less`;
    cautions.push({ kind: 'set', about: part.id, text });
  }
  return cautions;
}

/** The ids of the parts of `lost`, or of `node`. Undefined if that node has no databases. */
function selectLostParts(
  configuredParts: readonly ConfiguredPart[],
  { lost, node }: RestorePlanRequest,
): ReadonlySet<string> | undefined {
  if (lost !== undefined) return resolvePartIds(configuredParts, lost);
  if (node === undefined)
    throw new UsageError('no node is named', 'Name one with --node, or what is lost with --lost.');
  return configuredParts.some((part) => part.node === node) ? resolvePartIds(configuredParts, [node]) : undefined;
}
