import type { ErrorKind } from '#core/errors.ts';

/** A reason why the old key must not be revoked yet. */
export interface Blocker {
  readonly kind: ErrorKind;
  readonly what: string;
  readonly remedy: string;
}
