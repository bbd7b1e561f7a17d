import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import { type DatabasePlan } from '#core/restore/database-plan.ts';
import type { NetworkPlan, PlanPart } from '#core/restore/network-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { listPlacedComponents } from '#core/restore/targets.ts';
import type { Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { type DatabaseOrFailoverPlan } from '../contracts/ledger.ts';
import { comparePositionsAfterFailover } from '../failover/check.ts';
import { listPostRollbackWaits } from '../failover/follow-ups.ts';
import { listWrongStops } from '../kinds/kinds.ts';
import { readAdjacentNetworkPlan, unblockBackupsIfRestoreComplete } from '../records/markers.ts';
import { recordAddressesReplacedByFailover } from '../records/moves.ts';
import { recordConsistentReaders, recordPromotedStandbys, recordRestoredServers } from '../records/record.ts';
import { selectHangs } from '../shared/orderer-problems.ts';
import { type CheckablePlan, readNodePlans, toDatabasePlan } from '../shared/plan-file.ts';
import { describeWait, formatPartId } from '../shared/wording.ts';
import { type ComparedPlan, compareNetworkPositions, type NetworkComparison } from '../survey/compare-positions.ts';
import { type ConfiguredPart, listConfiguredDatabasesWithInvariants } from '../survey/parts.ts';
import { pollWaits } from '../survey/waits.ts';

export interface CheckOptions {
  /** Repeat the check until the waits are over. */
  readonly wait?: boolean | undefined;
  /** The synchronizer's ledger-time tolerance. Default: the protocol's. */
  readonly toleranceSeconds?: number | undefined;
}

export interface RestoreCheckRequest extends CheckOptions {
  readonly plan: CheckablePlan;
  /** The plan's file. A network plan's node plans are read from the same folder. */
  readonly file: string;
}

export interface RestoreCheckResult {
  /** Only `fits` allows the nodes to start. */
  readonly status: 'fits' | 'forked' | 'cannot-start' | 'wrong-stop' | 'not-compared';
  readonly comparison: NetworkComparison;
  /** One sentence for each server that lacks commits from before its planned time, or has later ones. */
  readonly wrongStops?: readonly string[];
  /** After a failover: the components that must be restored from a set first, and the manual follow-up steps. */
  readonly failover?: { readonly ahead: readonly string[]; readonly after: readonly string[] };
}

/** For `restore check`: like `checkPlan`, and also checks where each server has stopped, as a run's conditions do. */
export async function checkRestoredNetwork(ctx: Context, request: RestoreCheckRequest): Promise<RestoreCheckResult> {
  if (request.plan.format === 'ledgerhold/failover-plan/1') return checkPlan(ctx, request.plan, request);

  const plan = await readWholePlan(ctx, request.plan, request.file);
  const result = await checkPlan(ctx, plan, request);
  if (result.status !== 'fits') return result;

  const wrongStops = await listWrongStops(ctx, plan);
  return wrongStops.length === 0 ? result : { ...result, status: 'wrong-stop', wrongStops };
}

/** A node fits only together with the rest of its network's plan. */
async function readWholePlan(ctx: Context, given: RestorePlan | NetworkPlan, file: string): Promise<DatabasePlan> {
  let plan = given;
  if ('partOf' in given) {
    const network = await readAdjacentNetworkPlan(ctx, given, file);
    if (network === undefined)
      throw new UsageError(`${file} is part of a network’s plan`, `Give the ${given.partOf} that was made with it.`);
    plan = network;
  }
  return toDatabasePlan(plan, file, await readNodePlans(ctx, plan, file));
}

/**
 * Compares the positions of a network's databases after a restore or failover, before any node starts. Changes no
 * database, but records the outcome in the vault.
 */
export const checkPlan = (
  ctx: Context,
  plan: DatabaseOrFailoverPlan,
  options: CheckOptions = {},
): Promise<RestoreCheckResult> =>
  'moves' in plan ? checkFailoverPlan(ctx, plan, options) : checkDatabasePlan(ctx, plan, options);

async function checkDatabasePlan(ctx: Context, plan: DatabasePlan, options: CheckOptions): Promise<RestoreCheckResult> {
  const parts = listComparedParts(ctx, plan);
  // The check of a network records the restore and ends its pause, so each database must show that it is restored.
  const restores = plan.restores.map((each) => (plan.node === undefined ? each.plan : omitManualComponents(each.plan)));
  const planned = plan.node === undefined ? { waits: plan.waits } : findWaitsOfNode(ctx, plan);
  const record = (comparison: NetworkComparison) => recordComparison(ctx, plan, comparison);

  return checkDatabases(ctx, { ...planned, parts, outside: plan.outside, restores, record }, options);
}

/** The databases that were restored, with or without a plan. */
interface RestoredDatabases extends Omit<ComparedPlan, 'toleranceSeconds' | 'needsWaits' | 'checksOrderers'> {
  readonly restores: readonly RestorePlan[];
  /** Why the comparison cannot be trusted, whatever it shows. One sentence each. */
  readonly doubts?: readonly string[];
  readonly record?: (comparison: NetworkComparison) => Promise<void>;
}

/** The one check of restored databases: of a node or a network, by a plan or by other means. */
export function checkDatabases(
  ctx: Context,
  { restores, doubts = [], record, ...databases }: RestoredDatabases,
  { wait, toleranceSeconds }: CheckOptions,
): Promise<RestoreCheckResult> {
  const compared = { ...databases, toleranceSeconds, needsWaits: wait === true, checksOrderers: true };

  return repeatWhileWaiting(ctx, wait, async () => {
    const found = await compareNetworkPositions(ctx, compared, restores);
    const comparison = { ...found, open: [...doubts, ...found.open] };
    await record?.(comparison);
    return comparison;
  });
}

/** A node's plan also has the files that it restores, which have no positions. */
export function listComparedParts(ctx: Context, plan: DatabasePlan): PlanPart[] {
  if (plan.node === undefined) return plan.parts;

  const ids = listConfiguredParts(ctx, plan).map(({ id }) => id);
  return plan.parts.filter((part) => ids.includes(formatPartId(part)));
}

function listConfiguredParts(ctx: Context, { parts }: DatabasePlan): ConfiguredPart[] {
  const ids = parts.map(formatPartId);
  const nodes = parts.map(({ node }) => node);
  return listConfiguredDatabasesWithInvariants(ctx, nodes).filter(({ id }) => ids.includes(id));
}

/** A node's plan may be made without a config, so it has no waits, and a person may have restored its databases. */
function findWaitsOfNode(ctx: Context, plan: DatabasePlan): Pick<DatabasePlan, 'waits'> & { stoppedBy: number } {
  const restored = listConfiguredParts(ctx, plan);
  if (restored.length === 0 || plan.network !== ctx.config.network)
    throw new UsageError(
      `the config has no node or database that ${plan.file} restores`,
      'Name the config with this node.',
    );
  return { waits: listPostRollbackWaits(restored), stoppedBy: ctx.clock.now().getTime() };
}

async function recordComparison(ctx: Context, { stored }: DatabasePlan, comparison: NetworkComparison): Promise<void> {
  // `restore apply` has recorded the restore of a single node.
  if (stored.format === 'ledgerhold/restore-plan/1') return;

  if (doPositionsFit(comparison)) {
    await recordRestoredServers(ctx, stored);
    const staying = stored.parts.filter(({ choice }) => choice.kind === 'stay').map(formatPartId);
    const readers = staying.filter((id) => comparison.readers.includes(id));
    await recordConsistentReaders(ctx, stored, readers);
  }
  await unblockBackupsIfRestoreComplete(ctx, stored, comparison);
}

/** A file that was restored by hand leaves no mark in its database. */
export const omitManualComponents = (plan: RestorePlan): RestorePlan => ({
  ...plan,
  components: listPlacedComponents(plan),
});

async function checkFailoverPlan(
  ctx: Context,
  plan: FailoverPlan,
  { wait, toleranceSeconds }: CheckOptions,
): Promise<RestoreCheckResult> {
  const promotedBy = ctx.clock.now().getTime();
  const result = await repeatWhileWaiting(ctx, wait, async () => {
    const { promoted, ...comparison } = await comparePositionsAfterFailover(ctx, plan, {
      toleranceSeconds,
      promotedBy,
      checksOrderers: true,
      isRunning: wait,
    });
    await recordPromotedStandbys(ctx, plan, promoted);
    await recordAddressesReplacedByFailover(ctx, plan, promoted);
    if (doPositionsFit(comparison)) await recordConsistentReaders(ctx, plan, comparison.readers);
    return comparison;
  });
  const { ahead = [], after = [] } = plan;
  return { ...result, failover: { ahead, after } };
}

/** Checks once, or with `wait` until the waits are over, or can never be. */
async function repeatWhileWaiting(
  ctx: Context,
  wait: boolean | undefined,
  check: () => Promise<NetworkComparison>,
): Promise<RestoreCheckResult> {
  const read = async () => {
    const comparison = await check();
    const canEnd = comparison.forks.length === 0 && selectHangs(comparison.orderers).length === 0;
    return { comparison, waits: wait === true && canEnd ? comparison.waits : [] };
  };
  const { comparison } = await pollWaits(ctx, read, (pending) => {
    for (const each of pending) ctx.report({ type: 'progress', message: `${describeWait(each)}: not yet` });
  });
  return { status: classifyComparison(comparison), comparison };
}

/** The vault records such a restore even if a sequencer cannot start, because a person may correct its rows. */
const doPositionsFit = ({ forks, open }: NetworkComparison): boolean => forks.length === 0 && open.length === 0;

function classifyComparison({ forks, open, orderers }: NetworkComparison): RestoreCheckResult['status'] {
  if (forks.length > 0) return 'forked';
  if (selectHangs(orderers).length > 0) return 'cannot-start';
  return open.length > 0 ? 'not-compared' : 'fits';
}
