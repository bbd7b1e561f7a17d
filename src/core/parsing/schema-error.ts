import type * as z from 'zod';

/** The first problem and their number, in one line: the screen shows a line break in a message as `\n`. */
export function describeSchemaError({ issues }: z.ZodError): string {
  const { path, message } = issues[0] ?? { path: [], message: '' };
  const more = issues.length > 1 ? ` (and ${issues.length - 1} more)` : '';
  return `${path.length === 0 ? '' : `${path.join('.')}: `}${message}${more}`;
}
