import { isSameVault } from '#core/vault.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { type Context, createVaultContext } from '../../shared/context.ts';
import { openVault } from '../../shared/vaults.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { findLog } from '../kinds/kinds.ts';
import { mapPartIdsToWalArchiveServers } from '../kinds/points.ts';
import { readOrWarn } from '../shared/unread.ts';
import type { ConfiguredPart } from '../survey/parts.ts';

/**
 * A vault that is read by its address may be of another site, so it rules out the config's logs. A copy of the config's
 * vault must not: that would lose commits. `parts`: those that the request names.
 */
export async function markOwnVault(
  ctx: Context,
  request: RestorePlanRequest,
  parts: readonly ConfiguredPart[],
): Promise<RestorePlanRequest> {
  const namesBackup = (request.set ?? request.to) !== undefined;
  if (ctx.access.vault === undefined || ctx.config.aws !== undefined || namesBackup) return request;
  if (request.at === undefined && !parts.some((part) => findLog(part) !== undefined)) return request;

  // A run that plans again after its stop has chosen the logs already, and now also names the readers that go back.
  const isChosen = request.stage === 'stopped';
  const isOwnVault = isChosen || (await isSecondVault(ctx, request)) || (await hasOwnBackups(ctx, parts));
  return isOwnVault ? { ...request, isOwnVault } : request;
}

async function isSecondVault(ctx: Context, request: RestorePlanRequest): Promise<boolean> {
  // A run that goes on in the second vault has it in the place of the first.
  const second = ctx.config.secondVault ?? (request.vault === undefined ? ctx.config.vault : undefined);
  const opened = second && (await readOrWarn(ctx, 'whether this is the second vault', () => openVault(second, ctx)));
  return opened !== undefined && isSameVault(await ctx.openVault(), opened);
}

/** Whether the newest backup of each node with an archived log is of the config's network, and has one of its keys. */
async function hasOwnBackups(ctx: Context, parts: readonly ConfiguredPart[]): Promise<boolean> {
  const archived = mapPartIdsToWalArchiveServers(parts);
  const nodes = new Set(parts.filter(({ id }) => archived.has(id)).map(({ node }) => node));
  if (nodes.size === 0) return false;

  // A key that the user has named says nothing about whose vault this is.
  const { readTrustedKeys } = createVaultContext(ctx, {}, ctx.findConfig);
  const keys = await readOrWarn(ctx, 'whether the config’s archived logs continue this vault', readTrustedKeys);
  if (keys === undefined) return false;

  const vault = await ctx.openVault();
  const trust = await resolveTrustedKeys(vault, keys);
  for (const node of nodes) {
    const newest = await findNewestManifest(vault, node);
    if (newest?.network !== ctx.config.network || !trust.has(newest.signer)) return false;
  }
  return true;
}
