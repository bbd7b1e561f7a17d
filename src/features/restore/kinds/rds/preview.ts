import { LedgerholdError } from '#core/errors.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import { cannotTell, DONE } from '#core/restore/steps.ts';
import type { Context } from '#features/shared/context.ts';
import { openRdsDatabase } from '#features/shared/databases/database-readers.ts';
import { findRdsTarget, isRunningInRds } from '#features/shared/databases/rds-database.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { NoSuchDatabase } from '#io/postgres/errors.ts';
import type { Recovering } from '../../contracts/kind.ts';
import type { Inspection, PlannedSet, RunState } from '../../contracts/recovery.ts';
import { readOrWarn } from '../../shared/unread.ts';
import { assertNoLoggedLoss, type LoggedState, listLoggedLosses, readLoggedDatabase } from '../../survey/fallen-log.ts';
import {
  type ConfiguredPart,
  listAffectedDatabases,
  listConfiguredDatabasesWithInvariants,
} from '../../survey/parts.ts';
import { inspectPermissions, toPartialInspection } from './permissions.ts';
import { inspectSettings } from './settings.ts';

/** Finds out, before the first change, which databases this runner can read, and whether it may restore them. */
export async function inspectRdsAccess(run: RunState, { source, sets }: Recovering): Promise<Inspection> {
  const { ctx, identity } = run;
  const plans = sets.map(({ plan }) => plan);
  const restored = new Set(
    plans.flatMap((plan) => listRdsTargets(plan).map(([component]) => `${plan.node}/${component}`)),
  );
  const compared = listAffectedDatabases(listConfiguredDatabasesWithInvariants(ctx), restored);
  const inRds = compared.filter(({ config, component }) => config.components[component]?.postgres === undefined);
  if (source.options?.points?.at === 'latest') await assertLogEndsUsable(run, inRds, sets);
  const results = [
    await inspectPermissions(run, plans),
    await inspectSettings(run, plans, source.options?.classes),
    ...(await mapConcurrent(inRds, (part) => inspectDatabase(ctx, part, restored.has(part.id)))),
  ];
  const checks = results.flatMap((each) => each.checks);
  const summary = [
    `Stack: ${ctx.stack ?? 'none, so the restored databases keep their new names. If a CDK app has them, use --stack NAME'}`,
    `Key: ${identity ?? 'only the KMS keys of the databases'}`,
    ...results.flatMap((each) => each.summary),
  ];
  if (checks.some(({ state }) => state === 'unknown'))
    summary.push(
      'You will have to confirm positions and connections yourself. To have them checked, give the node a `probe`, or run this in the VPC.',
    );
  return { summary, unchecked: results.flatMap((each) => each.unchecked ?? []), checks };
}

async function inspectDatabase(ctx: Context, part: ConfiguredPart, isReplaced: boolean): Promise<Inspection> {
  const { id, config, component } = part;
  const toRoute = (isDirect: boolean) => (isDirect ? 'from this machine' : 'through the probe');
  const toCheck = (route: string) => ({ id: `access-${part.node}-${component}`, title: `Read ${id} ${route}` });
  try {
    await openRdsDatabase(ctx, part).readPositions();
    // A direct connection stands in for a probe that fails.
    const route = toRoute(ctx.databaseAccess?.askedDirectly.has(id) ?? config.probe === undefined);
    return { summary: [`Access: ${id} is read ${route}`], checks: [{ ...toCheck(route), ...DONE }] };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    const route = toRoute(config.probe === undefined);
    const hasLogin = config.components[component]?.positions !== undefined;
    const isLost =
      isReplaced && hasLogin && (error.cause instanceof NoSuchDatabase || !(await isRunningInRds(ctx, part)));
    return isLost
      ? toPartialInspection(
          `Access: not checked, because the database of ${id} is gone. If its copy cannot be read ${route}, you will have to confirm positions and connections yourself`,
        )
      : { summary: [`Access: ${error.message}`], checks: [{ ...toCheck(route), ...cannotTell(error.message) }] };
  }
}

/** The end of a log is its database as it is now, so it would repeat the loss of the data or of the identity. */
async function assertLogEndsUsable(run: RunState, parts: readonly ConfiguredPart[], sets: readonly PlannedSet[]) {
  const { ctx } = run;
  const isFromLog = ({ node, component }: ConfiguredPart): boolean =>
    sets.some(({ plan }) => plan.node === node && findRdsTarget(plan, component)?.log !== undefined);

  const states: LoggedState[] = [];
  for (const part of parts.filter(isFromLog)) {
    const read = () => readLoggedDatabase(part, openRdsDatabase(ctx, part).readPositions);
    const found = await readOrWarn(ctx, `the position of ${part.id}`, read);
    if (found !== undefined) states.push({ part, at: ctx.clock.now().getTime(), found });
  }
  assertNoLoggedLoss(run, await listLoggedLosses(run, states), 'before-stop');
}
