import { type Context, createContext, type VaultContext } from '../../shared/context.ts';

/** Returns the context with its config, or undefined if there is only a vault. Throws `ConfigInvalid`. */
export function findConfiguredContext(ctx: VaultContext): Context | undefined {
  const found = ctx.findConfig();
  return found && { ...createContext(ctx, found, ctx.access), openVault: ctx.openVault };
}
