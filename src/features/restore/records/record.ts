import { formatSetId, NodeName, toInstant } from '#core/names.ts';
import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import type { NetworkPlan } from '#core/restore/network-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import type { Vault } from '#core/vault.ts';
import { findNewestSetSeq, readManifest } from '#vault/logs/manifests.ts';
import { appendRestoreEntryForPlan, computePlanDigest, readRestoresNewestFirst } from '#vault/records/restores.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { openSigner } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { openWritableVault } from '../../shared/vaults.ts';
import type { Promoted } from '../failover/check.ts';
import { appendSignedBackupGuardEntry, copyEntryBetweenNodeAndArchive, warnOnFailure } from './entries.ts';

const UNRECORDED = 'the vault has no record of this';

/**
 * Records in the vault that a plan was applied or undone, unless that is recorded already. Only warns if this fails:
 * the databases have changed by then.
 */
export async function tryRecordRestore(ctx: Context, vault: Vault, plan: RestorePlan, done: Act): Promise<void> {
  await warnOnFailure(ctx, UNRECORDED, async () => {
    const newest = await findNewestRestoreOfDatabases(vault, plan.node, done.databases);
    if (newest?.act !== done.act || newest.plan !== computePlanDigest(plan))
      await recordRestore(ctx, vault, plan, done);
  });
}

type Act = Pick<RestoreEntry, 'act' | 'databases'> & { readonly by?: string | undefined };

/** Records that a plan was applied or undone. */
export async function recordRestore(
  ctx: Context,
  vault: Vault,
  plan: RestorePlan,
  { by = ctx.actor, ...done }: Act,
): Promise<void> {
  const at = toInstant(ctx.clock.now());
  await copyEntryBetweenNodeAndArchive({ ctx, vault }, { ...done, node: plan.node, plan: computePlanDigest(plan) });
  await appendRestoreEntryForPlan(vault, await openSigner(ctx), plan, { ...done, at, user: ctx.actor, by });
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

/** Whether the log last shows a plan as applied or as undone. */
export async function readLastAct(vault: Vault, plan: RestorePlan): Promise<RestoreEntry['act'] | undefined> {
  const digest = computePlanDigest(plan);
  const own = (await readRestoreLog(vault, plan.node)).filter((entry) => entry.plan === digest);
  return own.findLast(({ act }) => act === 'restored' || act === 'undone')?.act;
}

/** A database that a person changed by hand, so that `restore apply` has not recorded it. */
interface RecordedPart {
  readonly node: NodeName;
  readonly component: string;
  /** The time or position that it went back to. */
  readonly has?: Pick<NonNullable<RestoreEntry['databases']>[number], 'to' | 'position'> | undefined;
  /** The time to record for the change, in milliseconds since 1970. */
  readonly at: number;
}

/** Records the servers that a person has restored from their archived logs. */
export async function recordRestoredServers(ctx: Context, plan: NetworkPlan): Promise<void> {
  const at = ctx.clock.now().getTime();
  const restored = plan.parts.flatMap(({ node, component, choice }) =>
    choice.kind === 'time' && choice.set === undefined ? [{ node, component, at, has: { to: choice.at } }] : [],
  );
  await appendMissingRestoreEntries(ctx, plan, 'restored', restored);
}

/** Records the standbys that have taken over, because they may be missing events. */
export async function recordPromotedStandbys(
  ctx: Context,
  plan: FailoverPlan,
  promoted: readonly Promoted[],
): Promise<void> {
  const parts = promoted.filter(({ has }) => has !== undefined);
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
    return { node: NodeName.parse(node), component, at };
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
  const digest = computePlanDigest(plan);
  await warnOnFailure(ctx, UNRECORDED, async () => {
    const vault = await openWritableVault(ctx.config.vault, ctx);
    for (const [node, parts] of Map.groupBy(partsToRecord, (each) => each.node)) {
      const own = (await readRestoreLog(vault, node)).filter((entry) => entry.plan === digest && entry.act === act);
      const recorded = own.flatMap(({ databases = [] }) => databases.map(({ component }) => component));
      const missing = parts.filter(({ component }) => !recorded.includes(component));
      if (missing.length === 0) continue;
      const newest = await readManifest(vault, node, await findNewestSetSeq(vault, node));
      const set = newest && { set: formatSetId(node, newest.value.seq), manifest: newest.sha256 };
      const at = toInstant(new Date(Math.max(...missing.map((each) => each.at))));
      const databases = missing.map(({ component, has }) => ({ component, database: component, keptAs: null, ...has }));
      await appendSignedBackupGuardEntry({ ctx, vault }, { node, ...set, plan: digest, act, at, databases });
    }
  });
}
