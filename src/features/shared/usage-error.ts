import { LedgerholdError } from '../../core/errors.ts';

/** The command line or the config is wrong. */
export class UsageError extends LedgerholdError {
  override readonly name = 'UsageError';
  readonly kind = 'usage';
}
