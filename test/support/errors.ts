import { inspect } from 'node:util';
import { isNativeError } from 'node:util/types';

/** Prints everything that an error could leak: its message, remedy, stack and fields, and those of its causes. */
export function dumpError(error: unknown): string {
  const parts = [inspect(error, { depth: Number.POSITIVE_INFINITY, showHidden: true, maxStringLength: null })];
  for (let at = error; isNativeError(at); at = at.cause) parts.push(String(at), at.stack ?? '');
  return parts.join('\n');
}

/** Returns the error that a promise rejects with. Throws if it resolves. */
export async function captureRejection(promise: Promise<unknown>): Promise<Error> {
  const outcome = await promise.then(
    () => undefined,
    (error: unknown) => error,
  );
  if (isNativeError(outcome)) return outcome;
  throw new TypeError('expected a rejection with an error');
}
