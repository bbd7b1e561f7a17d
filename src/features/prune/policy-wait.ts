import { isDeepStrictEqual } from 'node:util';
import { LedgerholdError } from '../../core/errors.ts';
import type { VaultRole } from '../../core/evidence/record.ts';
import type { RetentionPolicy } from '../../core/sets/retention-policy.ts';
import { changePolicy, type VaultState } from '../../core/sets/retention-state.ts';
import { withReserveReleaseOnDiskFull } from '../../local/disk/reserve.ts';
import { readVaultFormat } from '../../vault/logs/format.ts';
import { resolveTrustedKeys } from '../../vault/logs/trust.ts';
import { openRetentionLog, type RetentionLog, recordScheduledPolicy } from '../../vault/policy/state.ts';
import type { RetentionPlan } from '../../vault/retention/retain.ts';
import { listUnwantedBackups, recordReadBackWait } from '../../vault/retention/waits.ts';
import { openSigner } from '../shared/config.ts';
import { logProgress, logWarning } from '../shared/log.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import type { PruneContext } from './context.ts';

/** Opens what retention remembers about a node. It can be written on a full disk, because it precedes any deletion. */
async function openOwnRetentionLog(ctx: PruneContext, node: string): Promise<RetentionLog> {
  const { network, vault: location } = ctx.config;
  const signer = await openSigner(ctx);
  const trust = await resolveTrustedKeys(ctx.vault, await readConfigPublicKeys(ctx, signer));
  const { folder } = location;
  const vault = folder === undefined ? ctx.vault : withReserveReleaseOnDiskFull(ctx.vault, ctx.path(folder));
  return openRetentionLog(vault, node, { network, signer, trust });
}

interface Prepared {
  readonly plan: RetentionPlan;
  apply(signal: AbortSignal): Promise<unknown>;
}

/** Prepares a scheduled pass, in which a shortened policy waits. Its `apply` also records the waits for a read-back. */
export async function prepareScheduled<Pass extends Prepared>(
  ctx: PruneContext,
  node: string,
  role: VaultRole,
  keep: RetentionPolicy,
  prepare: (keep: RetentionPolicy, maxReadBytes?: number) => Promise<Pass>,
): Promise<Pass> {
  // Nothing can expire there, and its disk may not be mounted.
  if ((await readVaultFormat(ctx.vault)) === undefined) return prepare(keep);
  const log = await openOwnRetentionLog(ctx, node);
  const now = ctx.clock.now();
  const listGivenUp = async (each: RetentionPolicy) => listUnwantedBackups((await prepare(each, 0)).plan);
  const pass = await prepare(await recordScheduledPolicy(log, { role, keep, now, listGivenUp }));
  const apply = async (signal: AbortSignal) => {
    const result = await pass.apply(signal);
    await recordReadBackWait(log, role, pass.plan, now);
    return result;
  };
  return { ...pass, apply };
}

/**
 * Ends the waits for a shortened policy that were announced. `applied` is the policy that `prune` now applies itself:
 * it gets no wait later, nor in a second vault that follows it. A failure only leaves the wait as it is.
 */
export async function endPolicyWaits(ctx: PruneContext, node: string, applied?: RetentionPolicy): Promise<void> {
  const end = (state: VaultState, keep: RetentionPolicy | undefined): VaultState =>
    keep === undefined ? { ...state, earlier: [] } : changePolicy(state, keep);
  const { secondVault } = ctx.config;
  const hasSamePolicy = secondVault?.folder !== undefined && secondVault.retention === undefined;
  try {
    const log = await openOwnRetentionLog(ctx, node);
    const isWaiting = Object.values(await log.read()).some(({ earlier }) => earlier.length > 0);
    await log.update(({ first, second }) => {
      const follows = hasSamePolicy && isDeepStrictEqual(first.rules, second.rules);
      return { first: end(first, applied), second: end(second, follows ? applied : undefined) };
    });
    if (isWaiting) logProgress(ctx, `${node}: the shortened policy no longer waits for its week`);
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    logWarning(ctx, `${node}: the policy was not recorded: ${error.message}. ${error.remedy}`);
  }
}
