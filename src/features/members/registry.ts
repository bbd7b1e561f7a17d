import { type Member, MemberId } from '#core/members/members.ts';
import type { Vault } from '#core/vault.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import type { CheckPorts } from '#vault/members/check.ts';
import { readMember } from '#vault/members/members.ts';
import { limitDestination } from '#vault/members/rate-limit.ts';
import type { Context } from '../shared/context.ts';
import { formatCallerName } from '../shared/requests/caller.ts';
import { findBackgroundRateLimit } from '../shared/transfer/background-rate.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openWritableVault } from '../shared/vaults.ts';
import { createDestinationOpener } from './open-destination.ts';

/** The member registry in the config's vault, with the acting user and access to the members' destinations. */
export interface OpenRegistry extends CheckPorts {
  readonly ctx: Context;
  readonly vault: Vault;
}

/** Opens the config's vault for writing, and initializes it if it is new. */
export async function openOrInitializeMemberRegistry(ctx: Context): Promise<OpenRegistry> {
  const { clock, signal, config } = ctx;
  const vault = await openWritableVault(config.vault, ctx);
  await initOrAssertVaultNetwork(vault, config.network);

  const open = await createDestinationOpener(ctx, clock);
  const limit = findBackgroundRateLimit(ctx);
  return {
    ctx,
    vault,
    clock,
    signal,
    network: config.network,
    openDestination: limit === undefined ? open : (member) => limitDestination(open(member), limit),
    by: formatCallerName(ctx),
    onProgress: (message) => ctx.report({ type: 'progress', message }),
  };
}

/** The registry's vault for a command that only reads. It may be read-only, as in a rehearsal. */
export const openRegistryVault = async (ctx: Context): Promise<Vault> =>
  ctx.config.vault.readOnly === true ? ctx.openVault() : (await openOrInitializeMemberRegistry(ctx)).vault;

/** Reads a registered member. Rejects with `UsageError` if there is none with this id. */
export async function requireMember({ vault, ctx }: Pick<OpenRegistry, 'vault' | 'ctx'>, id: string): Promise<Member> {
  const found = MemberId.safeParse(id).success ? await readMember(vault, id) : undefined;
  if (found !== undefined) return found.value;
  const isInConfig = ctx.config.members?.some((each) => each.id === id) === true;
  throw new UsageError(
    `there is no member ${id} in the vault ${vault.url}`,
    isInConfig ? `Register it: \`ledgerhold members add ${id}\`.` : 'See `ledgerhold members list`.',
  );
}
