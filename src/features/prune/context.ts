import type { Vault } from '../../core/vault.ts';
import type { Context } from '../shared/context.ts';

/** The context of retention, with the config's vault already open. */
export interface PruneContext extends Context {
  readonly vault: Vault;
}
