import { getIntervalSeconds } from '../../../config/every.ts';
import type { AnyNode } from '../../../config/nodes.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import { CaptureFailed } from '../../../core/sets/receipts.ts';
import type { Keep } from '../../../core/snapshots/budget.ts';
import { SnapshotsUnavailable } from '../../../core/snapshots/janitor.ts';
import type { Vault } from '../../../core/vault.ts';
import { getSetLedger, listFetchedComponents } from '../../../protocols/registry.ts';
import { describeSnapshotCall } from '../../../protocols/volumes.ts';
import { findNewestSetSeq } from '../../../vault/manifests.ts';
import { planRetention, type RetentionPlan, RetentionRefused } from '../../../vault/sets/retain.ts';
import type { Dumper } from '../../backup/capture/database-capture.ts';
import { databaseVolumes, maxGapHours, ownSnapshots, ownVolumes } from '../../backup/own-snapshots.ts';
import { keepOf } from '../../backup/snapshot-budget.ts';
import { snapshotCall, snapshotSources } from '../../backup/snapshot-sources.ts';
import { standingOf } from '../../backup/standing.ts';
import { warningsOf } from '../../backup/warnings.ts';
import { archivedServer } from '../../restore/plan/wal/servers.ts';
import { windowWarning } from '../../restore/plan/wal/window.ts';
import type { Context } from '../../shared/context.ts';
import { type PreparedNode, prepareNode } from '../../shared/nodes.ts';
import { readConfigPublicKeys } from '../../shared/signing-keys.ts';

/** What retention would do with one set. */
export interface RetentionDecision {
  readonly set: string;
  readonly keep: boolean;
  readonly reasons: readonly string[];
  /** The ids of the set's snapshots, which are kept or deleted with it. */
  readonly snapshots: readonly string[];
}

export interface NodeBackupPlan {
  /** Contains passwords: never print or send it. */
  readonly prepared: PreparedNode;
  readonly everySeconds: number;
  /** By component: describes the call that captures it. */
  readonly calls: ReadonlyMap<string, string>;
  /** The components that can be restored to a point in time, by who archives their transaction log. */
  readonly logs: { readonly rds: readonly string[]; readonly pgBackRest: readonly string[] };
  /** The retention rules. Without any rule, all sets are kept. */
  readonly keep: Keep;
  /** Absent if retention would refuse to run. A warning then gives the reason. */
  readonly retention?: readonly RetentionDecision[];
  readonly warnings: readonly string[];
}

export async function planNodeBackup(
  ctx: Context,
  vault: Vault,
  anyNode: AnyNode,
  dumper: Dumper,
): Promise<NodeBackupPlan> {
  const prepared = await prepareNode(ctx, anyNode);
  const { node } = prepared;
  const keep = keepOf(ctx.config, node);
  const retention = await previewRetention(ctx, vault, node.name, keep);
  const everySeconds = getIntervalSeconds(node);
  const isDumped = prepared.databases.size > 0 && (await findNewestSetSeq(vault, node.name)) > 0;
  const durationWarning = isDumped
    ? windowWarning(await standingOf(vault, node.name, ctx.clock.now()), everySeconds)
    : undefined;
  return {
    prepared,
    keep,
    everySeconds,
    calls: describeCaptureCalls(prepared, dumper),
    logs: {
      rds: snapshotSources(node).map(({ component }) => component),
      pgBackRest: Object.keys(node.components).filter((each) => archivedServer(node.components, each) !== undefined),
    },
    ...('sets' in retention && { retention: retention.sets.map(toRetentionDecision) }),
    warnings: [
      ...(await warningsOf(ctx, prepared, vault)),
      ...('refused' in retention ? [retention.refused] : []),
      ...(durationWarning === undefined ? [] : [durationWarning]),
    ],
  };
}

/** What retention would do after the next run, or why it would refuse. */
async function previewRetention(
  ctx: Context,
  vault: Vault,
  node: string,
  keep: Keep,
): Promise<Pick<RetentionPlan, 'sets'> | { readonly refused: string }> {
  if ((await findNewestSetSeq(vault, node)) === 0) return { sets: [] };
  const now = ctx.clock.now();
  const { timeZone } = ctx.config;
  const publicKeys = await readConfigPublicKeys(ctx);
  try {
    const snapshots = await ownSnapshots(ctx.config, node);
    const volumes = await (await ownVolumes(ctx, ctx.config, node))?.list(node);
    return await planRetention({
      vault,
      node,
      keep,
      timeZone,
      publicKeys,
      now,
      maxGapHours,
      ...(snapshots && { snapshots }),
      ...(volumes && { volumes }),
    });
  } catch (error) {
    // kubectl and EC2 fail with `CaptureFailed`, also when they only list snapshots.
    const isRefused = [RetentionRefused, SnapshotsUnavailable, CaptureFailed].some((known) => error instanceof known);
    if (isRefused && error instanceof LedgerholdError) return { refused: error.message };
    throw error;
  }
}

const toRetentionDecision = ({ set, keep, reasons }: RetentionPlan['sets'][number]): RetentionDecision => ({
  set: set.stored.id,
  keep,
  reasons,
  // Components on one volume share a snapshot.
  snapshots: [...new Set([...set.snapshots.values()].map(({ id }) => id))],
});

function describeCaptureCalls({ node, databases }: PreparedNode, dumper: Dumper): ReadonlyMap<string, string> {
  const calls = new Map<string, string>();
  const stopsWriters = getSetLedger(node.protocol).writers?.(node) !== undefined;
  const moment = stopsWriters ? ', from a snapshot while its writers are stopped' : '';
  for (const [component, source] of databases) calls.set(component, `${dumper.does(source)}${moment}`);
  for (const [component, volume] of databaseVolumes(node)) {
    calls.set(component, `${describeSnapshotCall(volume)}, while its writers are stopped`);
  }
  const sources = snapshotSources(node);
  for (const source of sources) {
    const isShared = sources.some(({ component, id }) => id === source.id && component !== source.component);
    const once = stopsWriters || isShared ? ', once for all databases there' : '';
    calls.set(
      source.component,
      `${snapshotCall(source)}${once}${stopsWriters ? ', while its writers are stopped' : ''}`,
    );
  }
  for (const { component, call } of listFetchedComponents(node)) calls.set(component, call);
  return calls;
}
