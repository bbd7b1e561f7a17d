import { getSnapshotRetention } from '#config/aws/snapshots.ts';
import type { Config } from '#config/schema.ts';
import { readOrElse } from '#core/errors.ts';
import type { Signer } from '#core/ports.ts';
import { findLongestSetAgeHours, getPruningWindows } from '#core/retention/node-settings.ts';
import { getDeployedAgeLimitHours } from '#core/retention/standstill.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import type { Vault } from '#core/vault.ts';
import type { RetentionRequest } from '#vault/retention/retain.ts';
import type { Context } from '../shared/context.ts';
import { openPhysicalBackupJanitor } from '../shared/inventory/janitors.ts';
import { getMaxRestorableAgeHours, openRdsJanitor } from '../shared/inventory/node-snapshots.ts';
import { hasRetiredSnapshots, isRetainedOnAws } from '../shared/inventory/retired-nodes.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { openVault } from '../shared/vaults.ts';
import { findRetentionPolicy, hasOwnRetention } from './snapshot-budget.ts';

export type RetentionSubject = Pick<
  RetentionRequest,
  'vault' | 'firstVault' | 'node' | 'keep' | 'forgotten' | 'maxAwaitingCopy'
>;

/** The policy of a node's first vault. For a node that has left the config, the stack's default for RDS applies too. */
export async function readRetentionPolicy(config: Config, vault: Vault, node: string): Promise<RetentionPolicy> {
  if (await hasRetiredSnapshots(config, vault, node)) return getSnapshotRetention(config) ?? {};
  return findRetentionPolicy(config, node);
}

/**
 * What retention and each of its previews decide from, and the janitors that have listed the snapshots. Only the first
 * vault's backups decide which snapshots are kept. Rejects if a listing fails, so that nothing is deleted.
 */
export async function buildRetentionRequest(ctx: Context, subject: RetentionSubject, signer?: Signer) {
  const { config } = ctx;
  const { node } = subject;
  const isFirst = subject.firstVault === undefined;
  const snapshots = isFirst ? await openRdsJanitor(config, node, subject.vault) : undefined;
  const volumes = isFirst ? await openPhysicalBackupJanitor(ctx, config, node) : undefined;
  const request: RetentionRequest = {
    ...subject,
    network: config.network,
    isOwnPolicy: hasOwnRetention(config, node),
    timeZone: config.timeZone,
    publicKeys: await readConfigPublicKeys(ctx, signer),
    now: ctx.clock.now(),
    maxGapHours: getMaxRestorableAgeHours,
    maxSetAgeHours: findStandstillLimitHours(config, node),
    pruningWindows: getPruningWindows(config.nodes),
    second: isFirst ? describeSecondVault(ctx) : undefined,
    ...(snapshots && { snapshots: await snapshots.list(node) }),
    ...(volumes && { volumes: await volumes.list(node) }),
  };
  return { request, janitors: { ...(snapshots && { snapshots }), ...(volumes && { volumes }) } };
}

/** Opening a vault makes no request. If even that fails, as without its secret, the first vault's retention goes on. */
function describeSecondVault(ctx: Context): RetentionRequest['second'] {
  const { secondVault } = ctx.config;
  if (secondVault === undefined) return undefined;

  const findAddress = () =>
    readOrElse(
      async () => openVault(secondVault, ctx),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- no backup then counts as copied, so retention keeps more
      () => undefined,
    );
  return { keep: secondVault.retention ?? {}, findAddress };
}

/** A preview for a deployed node must use the limit of the deployed function. */
function findStandstillLimitHours(config: Config, node: string): number | undefined {
  const own = config.nodes.filter(({ name }) => name === node);
  const isDeployed = isRetainedOnAws(config, node);
  return isDeployed ? getDeployedAgeLimitHours(findLongestSetAgeHours(config.nodes)) : findLongestSetAgeHours(own);
}
