import { findArchive, findArchiveSource } from '#config/sets/archives.ts';
import { LedgerholdError } from '#core/errors.ts';
import { NetworkName, toInstant } from '#core/names.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import type { Vault } from '#core/vault.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { openSigner } from '../../shared/config.ts';
import { type Context, getCurrentName } from '../../shared/context.ts';

export interface GuardContext {
  readonly ctx: Context;
  readonly vault: Vault;
}

type OwnEntry = Pick<RestoreEntry, 'node' | 'act' | 'plan' | 'planned' | 'sources' | 'set' | 'manifest' | 'databases'> &
  Partial<Pick<RestoreEntry, 'at'>>;

/** Signs and stores an entry of this user, such as one that decides which runs of a node are refused. */
export async function appendSignedBackupGuardEntry({ ctx, vault }: GuardContext, entry: OwnEntry): Promise<void> {
  await copyEntryBetweenNodeAndArchive({ ctx, vault }, entry);
  await appendOwnEntry({ ctx, vault }, entry);
}

async function appendOwnEntry({ ctx, vault }: GuardContext, entry: OwnEntry): Promise<void> {
  await appendRestoreEntry(vault, await openSigner(ctx), {
    at: toInstant(ctx.clock.now()),
    ...entry,
    network: NetworkName.parse(ctx.config.network),
    user: ctx.actor,
    by: ctx.actor,
  });
}

const SHARED_ACTS: readonly RestoreEntry['act'][] = ['begun', 'ended', 'restored', 'undone'];

/**
 * A node in RDS and its archive have the same databases. So a recovery of either pauses the backups of both, and explains
 * why both have gone back. The same holds for the current name of a renamed node, which must also know of a move.
 * Call it first: the node's own entry decides whether a step is repeated.
 */
export async function copyEntryBetweenNodeAndArchive(
  context: GuardContext,
  { node, act, plan, planned, databases, sources }: OwnEntry,
): Promise<void> {
  const { ctx } = context;
  const other = findArchive(ctx.config, node) ?? findArchiveSource(ctx.config, node);
  const sharing = other !== undefined && SHARED_ACTS.includes(act) ? [node, other.name] : [node];
  // The backup and the replaced databases belong to the restored node's log alone.
  const restored = databases?.map((each) => ({ ...each, keptAs: null }));

  for (const name of sharing.map((each) => getCurrentName(ctx, each)).filter((each) => each !== node))
    await appendOwnEntry(context, {
      node: name,
      act,
      plan,
      ...(planned && { planned }),
      ...(restored && { databases: restored }),
      ...(sources && { sources }),
    });
}

/**
 * Runs `work`. If it fails, warns with `warningPrefix` and resolves to false. A restore must continue without its
 * record, because the signing key or write permission may be lost too. The workflow has no such fallback.
 */
export async function warnOnFailure(ctx: Context, warningPrefix: string, work: () => Promise<void>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    if (!(error instanceof LedgerholdError) || ctx.invocation !== undefined) throw error;
    ctx.report({ type: 'warning', message: `${warningPrefix}: ${error.message}. ${error.remedy}` });
    return false;
  }
}
