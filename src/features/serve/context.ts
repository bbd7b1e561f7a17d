import type { Vault } from '../../core/vault.ts';
import type { BaseContext, Context } from '../shared/context.ts';

/** The context of `serve`, with the config's vault already open. */
export interface ServeContext extends Context {
  readonly vault: Vault;
}

export const logProgress = ({ report }: Pick<BaseContext, 'report'>, message: string): void =>
  report({ type: 'progress', message });

export const logWarning = ({ report }: Pick<BaseContext, 'report'>, message: string): void =>
  report({ type: 'warning', message });
