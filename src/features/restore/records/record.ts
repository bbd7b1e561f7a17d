import { toCanonicalBytes } from '../../../core/canonical.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import { formatSetId, NetworkName, NodeName, toInstant } from '../../../core/names.ts';
import type { FailoverPlan } from '../../../core/replication/failover-plan.ts';
import type { NetworkPlan } from '../../../core/restore/network-plan.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import type { RestoreEntry } from '../../../core/restore/restore-log.ts';
import type { Vault } from '../../../core/vault.ts';
import { sha256 } from '../../../io/digest.ts';
import { findNewestSetSeq, readManifest } from '../../../vault/manifests.ts';
import {
  appendRestoreEntry,
  appendRestoreEntryForPlan,
  computePlanDigest,
  readRestoresNewestFirst,
} from '../../../vault/restores.ts';
import { openSigner } from '../../shared/config.ts';
import type { BaseContext, Context } from '../../shared/context.ts';
import { openWritableVault } from '../../shared/vaults.ts';
import type { Promoted } from '../failover/check.ts';

/**
 * Records in the vault that a plan was applied or undone, unless that is recorded already. Only warns if this fails:
 * the databases have changed by then.
 */
export async function tryRecordRestore(
  ctx: Context,
  vault: Vault,
  plan: RestorePlan,
  { by = ctx.actor, ...done }: Pick<RestoreEntry, 'act' | 'databases'> & { readonly by?: string | undefined },
): Promise<void> {
  try {
    const newest = await findNewestRestoreOfDatabases(vault, plan.node, done.databases);
    if (newest?.act === done.act && newest.plan === computePlanDigest(plan)) return;
    const at = toInstant(ctx.clock.now());
    await appendRestoreEntryForPlan(vault, await openSigner(ctx), plan, { ...done, at, user: ctx.actor, by });
  } catch (error) {
    warnNotRecorded(ctx, error);
  }
}

/** The newest entry about one of these databases. Another plan may have restored the node's other ones since. */
async function findNewestRestoreOfDatabases(
  vault: Vault,
  node: NodeName,
  databases: RestoreEntry['databases'] = [],
): Promise<RestoreEntry | undefined> {
  const components = new Set(databases.map(({ component }) => component));
  for await (const { value } of readRestoresNewestFirst(vault, node)) {
    if (value.act !== 'fits' && value.databases?.some(({ component }) => components.has(component)) === true)
      return value;
  }
  return undefined;
}

function warnNotRecorded(ctx: BaseContext, error: unknown): void {
  if (!(error instanceof LedgerholdError)) throw error;
  ctx.report({ type: 'warning', message: `the vault has no record of this: ${error.message}. ${error.remedy}` });
}

/** A database that a person changed by hand, so that `restore apply` has not recorded it. */
interface RecordedPart {
  readonly node: NodeName;
  readonly database: NonNullable<RestoreEntry['databases']>[number];
  /** The time to record for the change, in milliseconds since 1970. */
  readonly at: number;
}

/** Records the servers that a person has restored from their archived logs. */
export async function recordRestoredServers(ctx: Context, plan: NetworkPlan): Promise<void> {
  const at = ctx.clock.now().getTime();
  const restored = plan.parts.flatMap(({ node, component, choice }) =>
    choice.kind === 'time' && choice.set === undefined
      ? [{ node, at, database: { component, database: component, keptAs: null, to: choice.at } }]
      : [],
  );
  await appendMissingRestoreEntries(ctx, plan, 'restored', restored);
}

/** Records the standbys that have taken over, because they may be missing events. */
export async function recordPromotedStandbys(
  ctx: Context,
  plan: FailoverPlan,
  promoted: readonly Promoted[],
): Promise<void> {
  const parts = promoted.flatMap(({ node, component, at, has }) =>
    has === undefined ? [] : [{ node, at, database: { component, database: component, keptAs: null, ...has } }],
  );
  await appendMissingRestoreEntries(ctx, plan, 'restored', parts);
}

/** Records the readers that are consistent with a restored source. Otherwise their later snapshots would count as undone. */
export async function recordConsistentReaders(
  ctx: Context,
  plan: NetworkPlan | FailoverPlan,
  readerPartIds: readonly string[],
): Promise<void> {
  const at = ctx.clock.now().getTime();
  const readers = [...new Set(readerPartIds)].map((id) => {
    const [node, component = ''] = id.split('/');
    return { node: NodeName.parse(node), at, database: { component, database: component, keptAs: null } };
  });
  await appendMissingRestoreEntries(ctx, plan, 'fits', readers);
}

/** Records each part once per plan. Later plans need to know which history was undone, also in other nodes' sets. */
async function appendMissingRestoreEntries(
  ctx: Context,
  plan: NetworkPlan | FailoverPlan,
  act: 'restored' | 'fits',
  partsToRecord: readonly RecordedPart[],
): Promise<void> {
  if (partsToRecord.length === 0) return;
  const digest = sha256(toCanonicalBytes(plan));
  try {
    const vault = await openWritableVault(ctx.config.vault, ctx);
    for (const [node, parts] of Map.groupBy(partsToRecord, (each) => each.node)) {
      const recorded = await listRecordedComponents(vault, node, digest, act);
      const missing = parts.filter(({ database }) => !recorded.has(database.component));
      if (missing.length === 0) continue;
      const newest = await readManifest(vault, node, await findNewestSetSeq(vault, node));
      const set = newest && { set: formatSetId(node, newest.value.seq), manifest: newest.sha256 };
      const at = new Date(Math.max(...missing.map((each) => each.at)));
      await appendRestoreEntry(vault, await openSigner(ctx), {
        network: NetworkName.parse(ctx.config.network),
        node,
        ...set,
        plan: digest,
        act,
        at: toInstant(at),
        user: ctx.actor,
        by: ctx.actor,
        databases: missing.map(({ database }) => database),
      });
    }
  } catch (error) {
    warnNotRecorded(ctx, error);
  }
}

/** The components that a plan has an entry for. */
async function listRecordedComponents(
  vault: Vault,
  node: NodeName,
  planDigest: string,
  act: RestoreEntry['act'],
): Promise<ReadonlySet<string>> {
  const found = new Set<string>();
  for await (const { value } of readRestoresNewestFirst(vault, node)) {
    if (value.plan === planDigest && value.act === act)
      for (const { component } of value.databases ?? []) found.add(component);
  }
  return found;
}
