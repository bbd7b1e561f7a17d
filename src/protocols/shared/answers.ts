import { ignoreError, LedgerholdError } from '../../core/errors.ts';

/** Resolves to undefined if the node does not answer, or answers with an error. */
export const ignoreNodeError = <T>(call: Promise<T>): Promise<T | undefined> =>
  call.catch(ignoreError(LedgerholdError));
