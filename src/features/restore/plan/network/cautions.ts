import { formatIsoSeconds } from '#core/names.ts';
import type { Decision } from '#core/restore/choose-states.ts';
import type { State } from '#core/restore/fit.ts';
import { listPlannedChoices, type PlannedChoices } from '#core/restore/fitting-sets.ts';
import type { NetworkPlan } from '#core/restore/network-plan.ts';
import { describeSetsNewerThanRestorePoint } from '#core/restore/points.ts';
import { queryOrWarn } from '#features/backup/warn.ts';
import type { Context } from '#features/shared/context.ts';
import { getProtocol } from '#protocols/registry.ts';
import { withReadCache } from '#vault/verify/read-cache.ts';
import type { RestorePlanRequest } from '../../contracts/request.ts';
import { retryUnread } from '../../shared/unread.ts';
import { findConflictsWithUnrestoredDatabases } from '../../survey/other-nodes.ts';
import { findBackupTimeAfter } from '../log-route.ts';
import type { PlannedRecovery } from '../planner.ts';
import type { NetworkSurvey } from './survey.ts';
import { listOtherNodeCautions } from './vault-nodes.ts';

/** What the operator must check by hand. It changes no choice. */
export async function listNetworkCautions(
  ctx: Context,
  request: RestorePlanRequest,
  survey: NetworkSurvey,
  recovery: PlannedRecovery,
): Promise<NetworkPlan['cautions']> {
  const choices = listPlannedChoices({ parts: recovery.components });
  const ofPlanner: NetworkPlan['cautions'] = recovery.cautions.map((caution) => ({ kind: 'set', ...caution }));
  for (const { chosen, warnings } of recovery.plans)
    for (const text of warnings) ofPlanner.push({ kind: 'set', about: chosen.backup.id, text });

  // Such a survey has read no backup and no surviving source, so they are compared now, as far as they can be read.
  if (survey.isOfLogsOnly === true)
    return [
      ...(await listCrossNodeConflictCautions(ctx, request, choices, survey)),
      ...(await listCautionsForSetsNewerThanWalGap(ctx, request, survey)),
      ...ofPlanner,
    ];

  return [
    ...listCautionsOfSets(survey, recovery.decisions),
    ...ofPlanner,
    ...(await listOtherNodeCautions(ctx, request.identity, choices, survey.options)),
  ];
}

/** Lists parts not restored by log, newer sets, outside readers, and upgrades. */
function listCautionsOfSets(
  { databases, logs }: NetworkSurvey,
  decisions: readonly Decision[],
): NetworkPlan['cautions'] {
  const listPositionCounterScopes = (state: State | undefined) =>
    listPositionCounters(state).flatMap(({ scope }) => scope ?? []);
  const parts = decisions.map(({ part }) => part);
  const known = parts.flatMap((part) =>
    listPositionCounterScopes(part.states.find(({ reading }) => reading !== undefined)),
  );
  const comesFrom = (kind: 'set' | 'time', id: string) =>
    decisions.some(({ part, choice }) => part.id === id && choice.kind === kind);
  const unlogged = [...(logs?.unlogged ?? [])].filter(([id]) => comesFrom('set', id));
  const newer = [...describeSetsNewerThanRestorePoint(parts, logs?.points ?? new Map())];
  const aboutLogs = [
    ...unlogged.map(([id, why]) => [id, `it comes from a backup, not from a log: ${why}`] as const),
    ...newer.filter(([id]) => comesFrom('time', id)),
  ];
  const aboutSets = decisions.flatMap(({ part, choice }, index): NetworkPlan['cautions'] => {
    const { config } = databases[index] ?? {};
    if (choice.kind !== 'set' || config === undefined) return [];
    const { outsideReader, upgraded } = getProtocol(config.protocol).restore;
    const state = part.states.find((each) => each.choice === choice);
    const upgrade = upgraded?.(listPositionCounterScopes(state), known);
    const limits = listPositionCounters(state).filter(
      ({ name }) => part.role === outsideReader?.role && name === outsideReader.counter,
    );
    return [
      ...limits.map(({ name, value }) => ({
        kind: 'reader' as const,
        about: part.id,
        text: `its ${name} is ${value}: ${outsideReader?.text}`,
      })),
      ...(upgrade === undefined ? [] : [{ kind: 'upgrade' as const, about: part.id, text: upgrade }]),
    ];
  });
  return [...aboutLogs.map(([about, text]) => ({ kind: 'set' as const, about, text })), ...aboutSets];
}

const listPositionCounters = (state: State | undefined) =>
  state?.reading?.status === 'known' ? state.reading.counters : [];

/** Compares the points with the sources that stay, and with the sets of nodes that are only in the vault. */
async function listCrossNodeConflictCautions(
  ctx: Context,
  { identity }: RestorePlanRequest,
  choices: PlannedChoices,
  { logs }: NetworkSurvey,
): Promise<NetworkPlan['cautions']> {
  const compare = async () => {
    const verify = { vault: withReadCache(await ctx.openVault()), publicKeys: await ctx.readTrustedKeys() };
    const options = { ...verify, lookupProtocol: getProtocol, signal: ctx.signal, accept: [], now: ctx.clock.now() };
    const conflicts = await findConflictsWithUnrestoredDatabases(ctx, choices, verify, {
      compared: logs?.staying ?? new Set(),
    });
    for (const { text } of conflicts) ctx.report({ type: 'warning', message: text });
    return [
      ...conflicts.map(({ about, text }) => ({ kind: 'node' as const, about, text })),
      ...(await listOtherNodeCautions(ctx, identity, choices, options)),
    ];
  };
  // Only warn if the comparison with other nodes fails: a WAL restore needs neither the vault's sets nor a key, and
  // `restore check` compares the positions later.
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the run compares them again before it starts a node
  return (await queryOrWarn(ctx, 'not compared with other nodes', () => retryUnread(ctx, compare))) ?? [];
}

/** Finds sets that are newer than the point at which a gap in the archive ends the log. */
async function listCautionsForSetsNewerThanWalGap(
  ctx: Context,
  request: RestorePlanRequest,
  { databases, logs }: NetworkSurvey,
): Promise<NetworkPlan['cautions']> {
  const cautions: NetworkPlan['cautions'] = [];
  for (const part of databases) {
    const point = logs?.points.get(part.id);
    if (point?.server?.missing === undefined) continue;
    const findNewer = () => findBackupTimeAfter(ctx, request, part, point.at);
    const newer = await queryOrWarn(ctx, 'not compared with its backups', findNewer);
    if (newer === undefined) continue;
    const text = `its newest backup is newer, from ${formatIsoSeconds(newer)}: a plan without --at may lose less`;
    cautions.push({ kind: 'set', about: part.id, text });
  }
  return cautions;
}
