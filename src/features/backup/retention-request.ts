import { runsOnAws } from '../../config/from-aws.ts';
import { findLongestSetAgeHours, getPruningWindows } from '../../config/restore-policy.ts';
import type { Config } from '../../config/schema.ts';
import type { Signer } from '../../core/ports.ts';
import { getDeployedAgeLimitHours } from '../../core/retention/standstill.ts';
import type { RetentionRequest } from '../../vault/retention/retain.ts';
import type { Context } from '../shared/context.ts';
import { openPhysicalBackupJanitor } from '../shared/janitors.ts';
import { getMaxRestorableAgeHours, openRdsJanitor } from '../shared/node-snapshots.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { hasOwnRetention } from './snapshot-budget.ts';

export type RetentionSubject = Pick<RetentionRequest, 'vault' | 'firstVault' | 'node' | 'keep'>;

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
    ...(snapshots && { snapshots: await snapshots.list(node) }),
    ...(volumes && { volumes: await volumes.list(node) }),
  };
  return { request, janitors: { ...(snapshots && { snapshots }), ...(volumes && { volumes }) } };
}

/** A preview for a deployed node must use the limit of the deployed function. */
function findStandstillLimitHours(config: Config, node: string): number | undefined {
  const own = config.nodes.filter(({ name }) => name === node);
  const isDeployed = own.some((each) => runsOnAws(config, each));
  return isDeployed ? getDeployedAgeLimitHours(findLongestSetAgeHours(config.nodes)) : findLongestSetAgeHours(own);
}
