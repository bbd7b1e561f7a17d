import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import { type BackupGuard, deriveBackupRestrictions, type Move } from '#core/restore/backup-guard.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { takesOldNames } from '#core/restore/rds.ts';
import { computePlanDigest } from '#vault/records/restores.ts';
import { buildBackupGuardFromRestoreLog, readRestoreLog } from '#vault/sets/backup-guard.ts';
import { readSourceAddressesFromReceipts } from '#vault/sets/config-facts.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { type Addresses, listAllSourceAddresses } from '../../backup/source-addresses.ts';
import type { Context } from '../../shared/context.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { openWritableVault } from '../../shared/vaults.ts';
import type { ConfiguredPart } from '../survey/parts.ts';
import { appendSignedBackupGuardEntry, type GuardContext, warnOnFailure } from './entries.ts';

const UNGUARDED = 'backups of the replaced databases are not blocked';
const MOVING_ACTS = ['restored', 'undone', 'moved'];

/**
 * Records the addresses that a restore has replaced, once, so that backups refuse them. Resolves to false if that
 * fails.
 */
export async function recordAddressesReplacedByRestore(
  context: GuardContext,
  plan: RestorePlan,
  prepared: PreparedNode,
  listChanges: readonly ((plan: RestorePlan, before: PreviousAddresses, isDeployed: boolean) => Move[])[],
): Promise<boolean> {
  const { ctx, vault } = context;
  return warnOnFailure(ctx, UNGUARDED, async () => {
    const digest = computePlanDigest(plan);
    const log = await readRestoreLog(vault, plan.node);
    // Skip if this plan's address change is already recorded, unless the plan was applied again or undone since.
    if (log.findLast((entry) => entry.plan === digest && MOVING_ACTS.includes(entry.act))?.act === 'moved') return;
    const guard = deriveBackupRestrictions(log);
    const newest = await findNewestManifest(vault, plan.node);
    const before = {
      guard,
      configured: listAllSourceAddresses(ctx.config, prepared),
      captured: newest === undefined ? new Map() : await readSourceAddressesFromReceipts(vault, newest),
    };
    const isDeployed = prepared.node.fargate !== undefined;
    const sources = listChanges.flatMap((list) => list(plan, before, isDeployed));
    if (sources.length === 0) return;
    await appendSignedBackupGuardEntry(context, { node: plan.node, act: 'moved', plan: digest, sources });
    const replaced = [...new Set(sources.flatMap(({ replaces }) => replaces))].join(', ');
    if (replaced === '' || takesOldNames(plan)) return;
    ctx.report({
      type: 'progress',
      message: `${plan.node}: backups of ${replaced} are refused. If the restored database has that name or address, or gets it later, name it in the config and run \`ledgerhold restore resume --node ${plan.node} --reuse-address\``,
    });
  });
}

/** The node's addresses before the restore, according to earlier restores, the config, and its newest set. */
export interface PreviousAddresses {
  readonly guard: BackupGuard;
  readonly configured: Addresses;
  readonly captured: Addresses;
}

/** Records the primaries whose standbys have taken over, once, so that runs refuse them if they come back. */
export async function recordAddressesReplacedByFailover(
  ctx: Context,
  plan: FailoverPlan,
  promoted: readonly Pick<ConfiguredPart, 'node' | 'component'>[],
): Promise<void> {
  if (promoted.length === 0) return;
  await warnOnFailure(ctx, UNGUARDED, async () => {
    const vault = await openWritableVault(ctx.config.vault, ctx);
    const digest = computePlanDigest(plan);
    for (const [node, parts] of Map.groupBy(promoted, (part) => part.node)) {
      const { moves } = await buildBackupGuardFromRestoreLog(vault, node);
      const sources = parts.flatMap(({ component }): Move[] => {
        const move = plan.moves.find(({ id }) => id === `${node}/${component}`);
        const isRecorded = moves.some((each) => each.plan === digest && each.component === component);
        return move === undefined || isRecorded ? [] : [{ component, at: move.to, replaces: [move.from] }];
      });
      if (sources.length === 0) continue;
      await appendSignedBackupGuardEntry({ ctx, vault }, { node, act: 'moved', plan: digest, sources });
      const deploy = ctx.config.aws === undefined ? '' : ', and `npx cdk deploy --all` has run';
      ctx.report({
        type: 'progress',
        message: `${node}: its backups are refused until the config names the promoted databases${deploy}`,
      });
    }
  });
}
