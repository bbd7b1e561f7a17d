import * as z from 'zod';
import { ConfigInvalid } from '../../config/parse.ts';
import { LedgerholdError } from '../../core/errors.ts';
import type { Json } from './json.ts';

const ConfigProblemJson = z.object({
  file: z.string(),
  line: z.int(),
  column: z.int(),
  path: z.string(),
  value: z.string().optional(),
  message: z.string(),
  nearest: z.string().optional(),
});

export const ErrorJson = z.object({
  name: z.string(),
  message: z.string(),
  remedy: z.string(),
  /** The messages of the error's causes, the nearest first. */
  because: z.array(z.string()).optional(),
  problems: z.array(ConfigProblemJson).optional(),
});

export function toErrorJson(error: unknown): Json<typeof ErrorJson> {
  const { name, message, remedy } = describeError(error);
  const because = listCauses(error);
  return {
    name,
    message,
    remedy,
    ...(because.length > 0 && { because }),
    ...(error instanceof ConfigInvalid && { problems: error.problems }),
  };
}

function describeError(error: unknown): { name: string; message: string; remedy: string } {
  if (error instanceof LedgerholdError) return error;
  const { name, message } = error instanceof Error ? error : { name: 'Unexpected', message: String(error) };
  const remedy =
    'This is a bug of ledgerhold. Please report it with these lines, the command and `ledgerhold --version`.';
  return { name, message, remedy };
}

/** The messages of at most five causes. */
function listCauses(error: unknown): string[] {
  const messages: string[] = [];
  let cause = error instanceof Error ? error.cause : undefined;
  while (cause instanceof Error && messages.length < 5) {
    messages.push(cause.message === '' ? cause.name : cause.message);
    cause = cause.cause;
  }
  return messages;
}
