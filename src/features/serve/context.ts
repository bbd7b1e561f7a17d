import type { Vault } from '#core/vault.ts';
import type { Context } from '../shared/context.ts';

/** The context of `serve`, with the config's vault already open. */
export interface ServeContext extends Context {
  readonly vault: Vault;
}
