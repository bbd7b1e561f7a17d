import * as z from 'zod';
import { findImpliedMoveReplacingAddress, findMoveReplacingAddress, type Move } from '#core/restore/backup-guard.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { ADOPTION_PLAN } from '#vault/sets/adoptions.ts';
import { buildBackupGuardFromRestoreLog } from '#vault/sets/backup-guard.ts';
import { listAllSourceAddresses } from '../../backup/source-addresses.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import type { Json } from '../../shared/json.ts';
import { prepareSetNode } from '../../shared/nodes.ts';
import { openWritableVault } from '../../shared/vaults.ts';
import { finishOpenFill } from '../apply/catch-up.ts';
import { appendSignedBackupGuardEntry } from '../records/entries.ts';
import { closeRecovery, findOpenRecovery } from '../records/open-recovery.ts';
import { protectDeliveredCopy } from '../shared/read-only.ts';
import { settleInSecondVault } from './vaults.ts';

export interface ResumeBackupsRequest {
  readonly node?: string;
  /** The operator confirms that the replaced addresses in the config lead to the node's databases again. */
  readonly reuseAddress?: boolean;
  /** The operator confirms that the node has its data, although it was not restored since a take-over. */
  readonly hasData?: boolean;
}

export interface ResumedBackups {
  readonly status: 'RESUMED' | 'STILL_REFUSED';
  readonly node: string;
  /** When the unfinished restore began that is now marked as ended; null if there was none. */
  readonly ended: string | null;
  /** The nodes of the open recovery that is now given up. Empty if there was none. */
  readonly abandoned: readonly string[];
  /** Replaced addresses that are valid again. */
  readonly reused: readonly Move[];
  /** Addresses in the config that a restore has replaced, and that still block backups. */
  readonly replaced: readonly Move[];
}

/** Unblocks the backups of a node, and gives up its open recovery. Changes no database. */
export async function unblockBackupsAfterRestore(ctx: Context, request: ResumeBackupsRequest): Promise<ResumedBackups> {
  const { name } = requireNamedOrOnlyNode(ctx.config, request.node);
  const second = await settleInSecondVault(ctx, name, (there) => unblockInVault(there, request));
  await finishOpenFill(ctx);
  const first = await unblockInVault(ctx, request);
  if (second === undefined) return first;
  const abandoned = [...new Set([...second.abandoned, ...first.abandoned])];
  return { ...first, ended: first.ended ?? second.ended, abandoned, reused: [...second.reused, ...first.reused] };
}

async function unblockInVault(ctx: Context, request: ResumeBackupsRequest): Promise<ResumedBackups> {
  const config = requireNamedOrOnlyNode(ctx.config, request.node);
  const node = config.name;
  const vault = await openWritableVault(ctx.config.vault, ctx);
  const guard = await buildBackupGuardFromRestoreLog(vault, node);
  const implied = [...guard.implied, ...guard.doubted];
  const hasMoves = guard.moves.length + implied.length > 0;
  const addresses = !hasMoves ? [] : listAllSourceAddresses(ctx.config, await prepareSetNode(ctx, config));
  const replaced = [...addresses].flatMap(([component, at]): Move[] => {
    const move =
      findImpliedMoveReplacingAddress(implied, component, at) ?? findMoveReplacingAddress(guard, component, at);
    return move === undefined ? [] : [{ component, at, replaces: [move.at] }];
  });
  const reused = request.reuseAddress === true ? replaced : [];
  const refused = request.reuseAddress === true ? [] : replaced;
  const unfinished = guard.unfinished?.lost === undefined ? guard.unfinished : undefined;
  // With backups running, a reused address only clears the way for a recovery's closing backup.
  const open = unfinished === undefined && reused.length > 0 ? undefined : await findOpenRecovery(ctx, node);
  if (open !== undefined) await closeRecovery(await protectDeliveredCopy(ctx), open, true);
  const context = { ctx, vault };
  if (unfinished !== undefined)
    await appendSignedBackupGuardEntry(context, { node, act: 'ended', plan: unfinished.plan });
  // The entry belongs to no plan, so undoing a restore does not revert it.
  if (reused.length > 0)
    await appendSignedBackupGuardEntry(context, { node, act: 'moved', plan: NO_PLAN, sources: reused });
  const isPaused = guard.awaitsRestore === true && request.hasData !== true;
  if (guard.awaitsRestore === true && !isPaused)
    await appendSignedBackupGuardEntry(context, { node, act: 'ended', plan: ADOPTION_PLAN });
  const status = refused.length === 0 && !isPaused ? 'RESUMED' : 'STILL_REFUSED';
  return { status, node, ended: unfinished?.at ?? null, abandoned: open?.run.nodes ?? [], reused, replaced: refused };
}

const NO_PLAN = sha256(new Uint8Array());

const Addresses = z.array(z.object({ component: z.string(), at: z.string() }));

export const ResumedBackupsJson = z.object({
  node: z.string(),
  ended: z.string().nullable(),
  abandoned: z.array(z.string()),
  reused: Addresses,
  replaced: Addresses,
});

/** The schema drops what is not part of the JSON. */
export const toResumedBackupsJson = (result: ResumedBackups): Json<typeof ResumedBackupsJson> =>
  ResumedBackupsJson.parse(result);
