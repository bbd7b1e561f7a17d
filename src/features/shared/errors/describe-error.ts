import type { ConfigInvalid } from '#config/parse.ts';
import { type ErrorKind, LedgerholdError } from '#core/errors.ts';
import { translateDiskFailure } from '#io/system/file-errors.ts';
import type { Json } from '../json.ts';
import type { ErrorJson } from './error-json.ts';
import { Interrupted } from './interrupted.ts';

const BUG_REMEDY =
  'This is a bug of ledgerhold. Please report it with these lines, the command and `ledgerhold --version`.';

/** Describes anything that was thrown. Every command loads this file, so it must not load zod or the config parser. */
export function describeError(thrown: unknown): Json<typeof ErrorJson> {
  const error = translateDiskFailure(thrown);
  if (!(error instanceof Error)) return { name: 'Unexpected', message: String(error), remedy: BUG_REMEDY };
  const because = listCauses(error);
  return {
    name: error.name,
    message: error.message,
    remedy: error instanceof LedgerholdError || error instanceof Interrupted ? error.remedy : BUG_REMEDY,
    ...(because.length > 0 && { because }),
    ...('problems' in error && { problems: error.problems as ConfigInvalid['problems'] }),
  };
}

/** The kind of anything that was thrown. Undefined for a bug. */
export function getErrorKind(thrown: unknown): ErrorKind | undefined {
  const error = translateDiskFailure(thrown);
  return error instanceof LedgerholdError ? error.kind : undefined;
}

/** The messages of at most five causes. */
function listCauses(error: Error): string[] {
  const messages: string[] = [];
  let cause = error.cause;
  while (cause instanceof Error && messages.length < 5) {
    messages.push(cause.message === '' ? cause.name : cause.message);
    cause = cause.cause;
  }
  return messages;
}
