import { describeError } from '#features/shared/errors/describe-error.ts';
import { toErrorCode } from '#features/shared/errors/error-code.ts';
import { createAdviceRenderer } from './advice.ts';

/** An error for a person: its message, causes and remedy. */
export function formatFailure(error: unknown, exitCode: number, render = createAdviceRenderer()): string[] {
  const { name, message, remedy, because = [] } = describeError(error);
  const [first, ...others] = error instanceof Error && 'lines' in error ? (error.lines as string[]) : [message];
  return [
    `${name}: ${first}`,
    // The problems of a config say how to correct them.
    ...others.map(render),
    ...(exitCode === 70 ? getStackLines(error) : []),
    // oxlint-disable-next-line ledgerhold/no-message-search -- only avoids printing it twice
    ...because.flatMap((cause) => (message.includes(cause) ? [] : [`  because: ${cause}`])),
    `  ${render(remedy)}`,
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

/** The fields of a failed command's JSON object, next to `ok`. */
export function toFailureJson(error: unknown, render = createAdviceRenderer()): { code: string; error: object } {
  const description = describeError(error);
  return { code: toErrorCode(description.name), error: { ...description, remedy: render(description.remedy) } };
}
