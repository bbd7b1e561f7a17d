import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import type { AnyNode } from '#config/nodes.ts';
import { findSharedMoment } from '#config/sections/standbys.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { describeKeepReason, type KeepReason } from '#core/decision/keep-reasons.ts';
import { LedgerholdError } from '#core/errors.ts';
import { ComponentName } from '#core/names.ts';
import { CaptureFailed } from '#core/sets/receipts.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { ForeignVault } from '#core/storage/foreign-vault.ts';
import type { Vault } from '#core/vault.ts';
import { getSetLedger, listNonDatabaseComponents } from '#protocols/registry.ts';
import { describeSnapshotCall } from '#protocols/schema/volumes.ts';
import { NotADocument, UnknownFormat } from '#vault/logs/documents.ts';
import { findNewestSetSeq } from '#vault/logs/manifests.ts';
import { previewNodePass } from '#vault/retention/node-pass.ts';
import { planRetention, type RetentionPlan, RetentionRefused, type RetentionRequest } from '#vault/retention/retain.ts';
import type { Dumper } from '../../backup/capture/database-capture.ts';
import { describePinGrowth } from '../../backup/pin-growth.ts';
import { buildRetentionRequest } from '../../backup/retention-request.ts';
import { findSlowDumps } from '../../backup/slow-dumps.ts';
import { getNodeRetention } from '../../backup/snapshot-budget.ts';
import { describeRdsSnapshotCall, listSnapshotSources } from '../../backup/snapshot-sources.ts';
import { listBackupWarnings } from '../../backup/warnings.ts';
import { findPgBackRestConfig } from '../../restore/kinds/pgbackrest/plan/servers.ts';
import type { Context } from '../../shared/context.ts';
import { isBackedUpElsewhere, readNodeOwner } from '../../shared/inventory/node-owner.ts';
import { getDatabaseVolumes } from '../../shared/inventory/node-snapshots.ts';
import { getDatabaseRepositories } from '../../shared/inventory/pgbackrest.ts';
import { isInConfig } from '../../shared/inventory/retired-nodes.ts';
import { type PreparedNode, prepareSetNode } from '../../shared/nodes.ts';

/** What retention would do with one set. */
export type RetentionDecision = ReturnType<typeof toRetentionDecision>;

export interface NodeBackupPlan {
  /** Contains passwords: never print or send it. */
  readonly prepared: PreparedNode;
  readonly everySeconds: number;
  /** By component: describes the call that captures it. */
  readonly calls: ReadonlyMap<string, string>;
  /** The components that can be restored to a point in time, by who archives their transaction log. */
  readonly logs: { readonly rds: readonly string[]; readonly pgBackRest: readonly string[] };
  /** The retention rules. Without any rule, all sets are kept. */
  readonly keep: RetentionPolicy;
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
  const prepared = await prepareSetNode(ctx, anyNode);
  const { node } = prepared;
  const keep = getNodeRetention(ctx.config, node);
  const retention = await previewRetention(ctx, vault, node.name, keep);
  const pin = 'sets' in retention ? await describePinGrowth(ctx, vault, node) : undefined;
  const everySeconds = getIntervalSeconds(node);
  const slow = await findSlowDumps(vault, prepared);
  return {
    prepared,
    keep,
    everySeconds,
    calls: describeCaptureCalls(prepared, dumper),
    logs: {
      rds: listSnapshotSources(node).map(({ component }) => component),
      pgBackRest: Object.keys(node.components).filter(
        (each) => findPgBackRestConfig(node.components, each) !== undefined,
      ),
    },
    ...('sets' in retention && { retention: retention.sets.map(toRetentionDecision) }),
    warnings: [
      ...(await listBackupWarnings(ctx, prepared, vault)),
      ...('refused' in retention ? [retention.refused] : []),
      ...(pin === undefined ? [] : [`${pin.text}. ${pin.remedy}`]),
      ...(slow === undefined ? [] : [`${slow.text}. ${slow.remedy}`]),
    ],
  };
}

/** What retention would do after the next run, or why it would refuse. */
export async function previewRetention(
  ctx: Context,
  vault: Vault,
  node: string,
  keep: RetentionPolicy,
  { released, firstVault, keptInFirst }: Pick<RetentionRequest, 'released' | 'firstVault' | 'keptInFirst'> = {},
): Promise<Pick<RetentionPlan, 'sets' | 'changes'> | { readonly refused: string }> {
  if ((await findNewestSetSeq(vault, node)) === 0) return { sets: [], changes: [] };
  try {
    const { request } = await buildRetentionRequest(ctx, { vault, ...(firstVault && { firstVault }), node, keep });
    const first = firstVault ?? vault;
    // A release outlasts the week for which earlier settings apply.
    const { sets, changes } = await (released === undefined
      ? previewNodePass({ ...request, keptInFirst })
      : planRetention({ ...request, released }));

    const unscheduled = await explainUnscheduled(ctx, first, node, firstVault !== undefined);
    if (unscheduled === undefined) return { sets, changes };
    return {
      sets: sets.map((each) => (each.keep ? each : { ...each, keep: true, reasons: [unscheduled] })),
      changes: [],
    };
  } catch (error) {
    // kubectl and EC2 fail with `CaptureFailed`, also when they only list snapshots.
    const known = [RetentionRefused, ForeignVault, SnapshotsUnavailable, CaptureFailed, NotADocument, UnknownFormat];
    if (known.some((each) => error instanceof each) && error instanceof LedgerholdError)
      return { refused: error.message };
    throw error;
  }
}

/** Why no scheduled pass of this config applies the policy to a node. Undefined if one does. */
async function explainUnscheduled(
  ctx: Context,
  first: Vault,
  node: string,
  isInSecond: boolean,
): Promise<KeepReason | undefined> {
  const { config } = ctx;
  if (isInSecond && isSecondVaultCopiedOnAws(config)) return undefined;

  const owner = await readNodeOwner(ctx, first, node);
  if (owner === undefined)
    return (await isBackedUpElsewhere(ctx, first, node)) ? { code: 'node-elsewhere' } : { code: 'node-retired', node };

  const isApplied = isInSecond ? isInConfig(config, node) : owner !== 'machine';
  return isApplied ? undefined : { code: 'node-retired', node };
}

const toRetentionDecision = ({ set, keep, reasons }: RetentionPlan['sets'][number]) => ({
  set: set.stored.id,
  keep,
  reasons: reasons.map(describeKeepReason),
  // They are kept or deleted with the set. Components on one volume share a snapshot.
  snapshots: [...new Set([...set.snapshots.values()].map(({ id }) => id))],
});

function describeCaptureCalls({ node, databases }: PreparedNode, dumper: Dumper): ReadonlyMap<string, string> {
  const calls = new Map<string, string>();
  const stopsWriters = getSetLedger(node.protocol).writers?.(node) !== undefined;
  const moment = stopsWriters ? ', from a snapshot while its writers are stopped' : '';
  for (const [component, source] of databases) {
    const hasStandby = node.components[ComponentName.parse(component)]?.dumpFrom !== undefined;
    const usesStandby = hasStandby && findSharedMoment(node, component) === undefined;
    calls.set(component, `${dumper.describe(source)}${usesStandby ? ', from its standby' : moment}`);
  }
  for (const component of node.archiveOf === undefined ? [] : Object.keys(node.components))
    calls.set(component, `pg_dump of ${node.archiveOf}/${component} in Fargate`);
  for (const [component, volume] of getDatabaseVolumes(node)) {
    calls.set(component, `${describeSnapshotCall(volume)}${stopsWriters ? ', while its writers are stopped' : ''}`);
  }
  for (const [component, { stanza }] of getDatabaseRepositories(node))
    calls.set(component, `pgBackRest backup of stanza ${stanza}, once for all databases there`);
  const sources = listSnapshotSources(node);
  for (const source of sources) {
    const isShared = sources.some(({ component, id }) => id === source.id && component !== source.component);
    const once = stopsWriters || isShared ? ', once for all databases there' : '';
    calls.set(
      source.component,
      `${describeRdsSnapshotCall(source)}${once}${stopsWriters ? ', while its writers are stopped' : ''}`,
    );
  }
  for (const { component, call } of listNonDatabaseComponents(node)) calls.set(component, call);
  return calls;
}
