import { join } from 'node:path';
import { toInstant } from '../../../../core/names.ts';
import { getAgeLimitDeadline } from '../../../../core/restore/choose-set.ts';
import { findEarliestRestorePoint, toPointInTimePlan } from '../../../../core/restore/points.ts';
import { mapConcurrent } from '../../../../io/async/map-concurrent.ts';
import { sha256 } from '../../../../io/digest.ts';
import { NoSuchSet } from '../../../../vault/manifests.ts';
import { toVerifiedSet } from '../../../../vault/verify/verified-set.ts';
import type { Context } from '../../../shared/context.ts';
import { addNeeds } from '../../kinds/kinds.ts';
import type { RdsOptions } from '../../kinds/rds/choices.ts';
import { buildRecovery, toDeploymentSteps } from '../../steps/build.ts';
import { formatApplyCommands } from '../commands.ts';
import { buildSetPlan } from '../node/set-plan.ts';
import { getRestoreSettings, reportSetWarnings } from '../node/set-warnings.ts';
import { type ConfiguredPart, listIdsSourcesFirst } from '../parts.ts';
import { mapPointsByComponent } from '../points.ts';
import type { NetworkChoice } from './choose.ts';
import { NETWORK_PLAN_FILE, type NodeRestore } from './plan-folder.ts';
import type { SurveyOptions } from './stored-sets.ts';

interface NodeRestoreOptions extends SurveyOptions {
  readonly rds?: RdsOptions;
  readonly folder: string;
  readonly identity: string | undefined;
}

/** A part with the set that it is restored from, or that supplies the settings of its restore by log. */
type RestoredPart = ConfiguredPart & { readonly set: string; readonly byLog: boolean };

/** Builds one plan for each set of each node, and one for its points in time. Sources come first. */
export function planNodeRestores(
  ctx: Context,
  chosen: NetworkChoice,
  options: NodeRestoreOptions,
): Promise<NodeRestore[]> {
  const { configured, decisions } = chosen;
  const restored = listIdsSourcesFirst(configured).flatMap((id): RestoredPart[] => {
    const choice = decisions.find(({ part }) => part.id === id)?.choice;
    const part = configured.find((each) => each.id === id);
    if (choice === undefined || !('set' in choice) || choice.set === undefined || part === undefined) return [];
    return [{ ...part, set: choice.set, byLog: choice.kind === 'time' }];
  });
  const groups = [...Map.groupBy(restored, ({ set, byLog }) => `${set} ${byLog}`).values()];
  // Plan concurrently, because the servers of each node may hang until the connection times out.
  return mapConcurrent(groups, (parts) => planSetRestore(ctx, chosen, parts, options));
}

async function planSetRestore(
  ctx: Context,
  { surveyed, logs }: NetworkChoice,
  parts: readonly RestoredPart[],
  options: NodeRestoreOptions,
): Promise<NodeRestore> {
  const { vault, now, folder, identity } = options;
  const [{ set, byLog } = { set: '', byLog: false }] = parts;
  const [node = '', seq = ''] = set.split('/');
  const backup = surveyed.backups.get(set);
  if (backup === undefined) throw new NoSuchSet(set, []);
  const verified = toVerifiedSet(set, backup.status);
  const fitting = parts.map(({ component }) => component);
  const accepted = [...(surveyed.accepted.get(set) ?? [])];
  const { plan: setPlan } = await buildSetPlan(ctx, { fitting, identity, usesLogs: logs !== undefined }, ctx, {
    backup,
    set: verified,
    accepted,
    vault,
    now,
  });
  const decided = byLog ? toPointInTimePlan(setPlan, mapPointsByComponent(parts, logs?.points), sha256) : setPlan;
  const to = findEarliestRestorePoint(decided);
  const warnings = await reportSetWarnings(ctx, { ...decided, sealedAt: to ?? decided.sealedAt }, ctx, vault, identity);
  const plan = {
    ...(await addNeeds(decided, { ctx, set: verified, options: options.rds ?? {} })),
    partOf: NETWORK_PLAN_FILE,
  };
  const file = `${node}-${seq}${byLog ? '-log' : ''}.json`;
  const { steps } = await buildRecovery({ ctx, vault, identity }, plan, join(folder, file));
  plan.deployment = toDeploymentSteps(ctx, plan, steps);
  const { restore } = getRestoreSettings(ctx, node).lookupProtocol(decided.protocol);
  const until = toInstant(getAgeLimitDeadline(to ?? backup.takenAt, restore));
  const { apply, approve } = formatApplyCommands(ctx, ctx.config, plan, join(folder, file), identity);
  return {
    plan,
    entry: {
      file,
      node: plan.node,
      set,
      sealedAt: plan.sealedAt,
      ...(to && { to }),
      components: plan.components.map(({ component }) => component),
      usableUntil: until,
      ...(approve !== undefined && { approve }),
      apply,
    },
    warnings: warnings.map((text) => ({ kind: 'set', about: set, text })),
  };
}
