import { LedgerholdError } from '../../core/errors.ts'; import { toErrorCode } from '../../features/shared/error-code.ts';
import { Interrupted } from '../../features/shared/interrupted.ts';

/** An error for a person: its message, causes and remedy. */
export function formatFailure(error: unknown, exit: number): string[] {
  const { name, message, remedy } = describeError(error);
  const [first, ...others] = error instanceof Error && 'lines' in error ? (error.lines as string[]) : [message];
  return [
    `${name}: ${first}`,
    ...others,
    ...(exit === 70 ? getStackLines(error) : []),
    ...listCauses(error).flatMap((cause) => (message.includes(cause) ? [] : [`  because: ${cause}`])),
    `  ${remedy}`,
  ];
}

/** The stack of a bug. */
function getStackLines(error: unknown): string[] {
  if (!(error instanceof Error) || error.stack === undefined) return [];
  const { stack, message } = error;
  return stack
    .slice(stack.indexOf(message) + message.length)
    .split('\n')
    .slice(1);
}

/** An error for programs, with its lists, such as the problems of a config. */
export function toFailureJson(error: unknown): { code: string; error: object } {
  const { name, message, remedy } = describeError(error);
  const because = listCauses(error);
  const problems = error instanceof Error && 'problems' in error ? { problems: error.problems } : {};
  return {
    code: toErrorCode(name),
    error: { name, message, remedy, ...(because.length === 0 ? {} : { because }), ...problems },
  };
}

function describeError(error: unknown): { name: string; message: string; remedy: string } {
  if (error instanceof LedgerholdError) return error;
  if (error instanceof Interrupted) return error;
  const [name, message] = error instanceof Error ? [error.name, error.message] : ['Unexpected', String(error)];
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
