import { createDrillJanitor } from '#aws/drills/janitor.ts';
import { createRestoredDatabaseReader } from '#aws/drills/reader.ts';
import { createRdsClient } from '#aws/snapshots/client.ts';
import { isSetNode } from '#config/order.ts';
import {
  buildDrillTags,
  buildIsolatedRestoreTarget,
  DRILL_PREFIX,
  getDrillCopyName,
  hasTimeToRestore,
} from '#core/drills/copies.ts';
import { CopyBusy } from '#core/drills/ports.ts';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { ComponentName } from '#core/names.ts';
import { describeLoading, isLazilyLoaded, STORAGE_MARKS } from '#core/restore/lazy-loading.ts';
import { mapSettingsToRegion } from '#core/restore/other-region.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { RdsTarget } from '#core/restore/rds.ts';
import type { Context } from '#features/shared/context.ts';
import { findRdsTarget } from '#features/shared/databases/rds-database.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { findDatabaseName } from '#io/postgres/database-name.ts';
import { readRestoredComponents, requireReading } from '#lambdas/drill-check/evaluate.ts';
import { run as query } from '#lambdas/drill-read/run.ts';
import { pause } from '#local/timers.ts';
import type { KindTest, SecondAccount, SetTest, TestPart } from '../../contracts/set-test.ts';
import { createTestContext, NeedMissing } from '../../loop/run-list.ts';
import { planRdsNeeds } from './needs.ts';
import { findCrossRegionSnapshotCopies, placeCopy } from './other-region.ts';
import { openRdsClientInPlanRegion, readRdsWindow } from './plan.ts';
import { POLL_SECONDS, provisionInstances } from './snapshots.ts';

/** Plans and restores the second account's copies as a recovery does, into databases that the test deletes. */
export async function prepareCopiesTest(test: SetTest, second: SecondAccount): Promise<KindTest> {
  const { set, options, runStep } = test;
  const ctx = createTestContext(options, test.plan.network);
  await arrangeCleanup(ctx, test, second);
  const planned = await planCopies(ctx, test, second).catch((error: unknown) => {
    // A person gets the refusal of the plan. A task must leave it in the record.
    if (second.drillNetwork && error instanceof LedgerholdError && ['usage', 'refused'].includes(error.kind))
      throw new NeedMissing('its plan is accepted', `${error.message}. ${error.remedy}`);
    throw error;
  });
  const components = planned.components.map((part) =>
    part.target.kind === 'rds' ? { ...part, target: toTemporaryTarget(part.target, second) } : part,
  );
  const plan = { ...planned, components };
  const ports = {
    clock: ctx.clock,
    pause: (seconds: number) => pause(seconds, ctx.signal),
    copies: await openRdsClientInPlanRegion(plan),
    readLogWindow: readRdsWindow,
    tags: buildDrillTags({ ...plan, began: plan.createdAt }),
  };
  const rds = createRdsClient(second.place.region);
  const reader = createRestoredDatabaseReader({ rds, pause: (ms) => ports.pause(ms / 1000), query });
  const node = (second.config ?? ctx.config).nodes.filter(isSetNode).find(({ name }) => name === plan.node);
  let restoring: Promise<unknown> | undefined;
  const read = async (part: TestPart) => {
    const target = findRdsTarget(plan, part.component);
    if (target === undefined) throw new TypeError(`${part.component} has no snapshot`);
    await (restoring ??= provisionInstances(plan, ports));
    const database = findDatabaseName(node?.components[ComponentName.parse(part.component)]?.positions ?? {});
    const [found] = await retryWhileBusy(ctx, () =>
      readRestoredComponents(reader, target, [{ ...part, database }], set.protocol),
    );
    const result = { value: found && requireReading(found), text: `from ${target.snapshot.id}` };
    if (!isLazilyLoaded(target.snapshot)) return result;

    const loading = describeLoading('it', await ports.copies.find(target));
    return { ...result, text: `${result.text}; ${loading}`, data: STORAGE_MARKS.cold };
  };
  return { restore: (part) => runStep(`restore ${part.component}`, () => read(part), { kind: 'load' }) };
}

async function retryWhileBusy<T>({ clock, signal }: Context, read: () => Promise<T>): Promise<T> {
  for (const began = clock.now(); ; await pause(POLL_SECONDS, signal)) {
    try {
      return await read();
    } catch (error) {
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the last attempt throws it
      if (!(error instanceof CopyBusy && hasTimeToRestore(began, clock.now()))) throw error;
    }
  }
}

async function planCopies(ctx: Context, { set, plan, options }: SetTest, second: SecondAccount): Promise<RestorePlan> {
  const config = { ...(second.config ?? ctx.config), aws: second.place };
  // A task's own network stands for the one that the app, or a config that is not stored, would bring.
  const chooseSettings: typeof placeCopy = async (_, region, snapshot) => {
    const node = config.nodes.filter(isSetNode).find(({ name }) => name === snapshot.node);
    return second.drillNetwork && (node === undefined || node.components[snapshot.component]?.inApp === true)
      ? { ...mapSettingsToRegion(snapshot.settings), unnamed: [] }
      : placeCopy(config, region, snapshot);
  };
  const found = await findCrossRegionSnapshotCopies({ ...ctx, config }, options.vault, set.manifest, chooseSettings);
  const components = plan.components.flatMap((part) => {
    const snapshot = found.get(part.component)?.snapshot;
    if (snapshot === undefined) return [];
    return { ...part, target: { kind: 'rds', beside: getDrillCopyName(snapshot, sha256), snapshot } as const };
  });
  // The test sets a password of its own, so it gets none of the nodes' secrets.
  const withoutNodes = { ...ctx, config: { ...config, nodes: [] } };
  // It replaces no database, and its role may not list what is tied to one.
  const listNoTies = async () => ({ ties: [], unchecked: [] });
  return planRdsNeeds(withoutNodes, { ...plan, components }, {}, set.manifest.value, listNoTies);
}

function toTemporaryTarget({ snapshot, beside }: RdsTarget, { drillNetwork }: SecondAccount): RdsTarget {
  if (drillNetwork) return buildIsolatedRestoreTarget(snapshot, drillNetwork, sha256);
  const settings = { ...snapshot.settings, multiAz: false, deletionProtection: false };
  return { kind: 'rds', beside, snapshot: { ...snapshot, settings } };
}

/** Deletes what an interrupted test has left, and has the test delete its own databases however it ends. */
async function arrangeCleanup(ctx: Context, { plan, started }: SetTest, second: SecondAccount): Promise<void> {
  const { place, report, drillNetwork } = second;
  const janitor = createDrillJanitor(createRdsClient(place.region), plan.network, ctx.clock);
  const sweep = async () => {
    let left = await janitor.sweep(plan.node);
    if (left.length > 0) report({ type: 'progress', message: `deleting ${left.join(', ')}` });
    for (; left.length > 0; left = await janitor.sweep(plan.node)) await pause(POLL_SECONDS, ctx.signal);
  };
  const warn = (error: unknown) => {
    const message = `databases named ${DRILL_PREFIX}* may be left in RDS (${getErrorMessage(error)}): delete them, or run this test again`;
    report({ type: 'warning', message });
    // Nobody reads a task's warnings.
    if (drillNetwork) throw error;
  };
  await sweep();
  started.push({ stop: () => sweep().catch(warn) });
}
