import { isDumpedInFargate } from '#config/aws/capture-sources.ts';
import { getChainCompanionNode } from '#config/chain/payloads.ts';
import { runsOnAws } from '#config/from-aws.ts';
import type { SetNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { isMachineNode } from '#config/sections/machines.ts';
import type { Slot } from '#core/names.ts';
import type { Reason } from '#core/sets/manifest.ts';
import { toSlot } from '#core/time/schedule.ts';
import { requireNamedOrOnlyNode } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import { listNodeLogs, rememberNewestBackups } from '../shared/inventory/known-backups.ts';
import { backUpChain, type ChainBackupOutcome } from './chain/backup.ts';
import type { BackupRequest } from './run-backup.ts';
import {
  backUpSetNode,
  backUpSetNodeLocally,
  type CaptureOptions,
  type SetBackup,
  type SetBackupStatus,
} from './sets/backup.ts';
import { getNodeRetention } from './snapshot-budget.ts';
import { storeConfigOrWarn } from './store-config.ts';

export interface NodeBackupRequest extends CaptureOptions {
  /** May be omitted if the config has only one node. */
  readonly node?: string | undefined;
  /** Default: the current time. */
  readonly slot?: Slot | undefined;
  readonly reason: Reason;
  /** Dumps the primary, whatever `dumpFrom` says. */
  readonly ignoresStandbys?: boolean;
}

/** For a chain with private payloads, `status` covers both the blocks and the payloads. */
export type NodeBackup = { readonly status: SetBackupStatus } & (
  | { readonly kind: 'set'; readonly set: SetBackup }
  | { readonly kind: 'chain'; readonly chain: ChainBackupOutcome; readonly payloads?: SetBackup }
);

/**
 * Backs up one node now, on AWS if it is deployed there, and waits for the result. Does nothing if the slot is already
 * sealed. Rejects with the error that ended the run, or with `SlotRunning` if another run holds the slot.
 */
export async function backUpNode(ctx: Context, request: NodeBackupRequest): Promise<NodeBackup> {
  const backup = await runNodeBackup(ctx, request);
  // A deployment's operators may start a backup without permission to sign or write.
  if (ctx.config.aws !== undefined || backup.status === 'ALREADY_SEALED') return backup;
  await storeConfigOrWarn(ctx);
  await rememberNewestBackups(ctx, listNodeLogs([requireNamedOrOnlyNode(ctx.config, request.node)]));
  return backup;
}

async function runNodeBackup(ctx: Context, request: NodeBackupRequest): Promise<NodeBackup> {
  const run = { slot: request.slot ?? toSlot(ctx.clock.now()), reason: request.reason };
  const toRunOf = ({ components }: SetNode): BackupRequest => {
    const hasStandby = Object.values(components).some(({ dumpFrom }) => dumpFrom !== undefined);
    return hasStandby && request.ignoresStandbys === true ? { ...run, usesPrimary: true } : run;
  };

  const node = requireNamedOrOnlyNode(ctx.config, request.node);
  if (!isChainNode(node)) {
    const set = await backUpSetNode(ctx, node, toRunOf(node), request);
    return { kind: 'set', status: set.status, set };
  }
  const chain = await backUpChain(ctx, node, run);
  const chainStatus = chain.outcome === 'sealed' ? 'SEALED' : 'ALREADY_SEALED';
  const payloadNode = getChainCompanionNode(node);
  if (payloadNode === undefined) return { kind: 'chain', status: chainStatus, chain };
  const payloads = await backUpSetNodeLocally(ctx, payloadNode, toRunOf(payloadNode), request);
  const status = payloads.status === 'ALREADY_SEALED' ? chainStatus : payloads.status;
  return { kind: 'chain', status, chain, payloads };
}

/** Whether the node has retention rules that only `serve` and `prune` apply, because it is not deployed on AWS. */
export function hasLocalRetention({ config }: Context, name: string | undefined): boolean {
  const node = requireNamedOrOnlyNode(config, name);
  const expiring = isChainNode(node) ? getChainCompanionNode(node) : node;
  if (isMachineNode(node)) return false;
  if (expiring === undefined || runsOnAws(config, expiring) || isDumpedInFargate(config, expiring)) return false;
  return Object.keys(getNodeRetention(config, expiring)).length > 0;
}
