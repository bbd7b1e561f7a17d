import { defineError } from '#core/errors.ts';
import { toKebabCase } from './format.ts';

/** The command line or the config is wrong. */
export const UsageError = defineError('UsageError', 'usage');
export type UsageError = InstanceType<typeof UsageError>;

const listGivenOptions = (options: object): string[] =>
  Object.entries(options)
    .filter(([, value]) => value !== undefined)
    .map(([name]) => `--${toKebabCase(name)}`);

/** Throws `UsageError` for the first of these options that is given. `why` continues the sentence after its name. */
export function refuseOptions(options: object, why: string, remedy = 'Leave it out.'): void {
  const [name] = listGivenOptions(options);
  if (name !== undefined) throw new UsageError(`${name} ${why}`, remedy);
}

/** For options that do no harm if they are ignored. Scripts that pass them must go on working. */
export function warnOfIgnoredOptions(
  ctx: { report(event: { type: 'warning'; message: string }): void },
  options: object,
  why: string,
): void {
  for (const name of listGivenOptions(options))
    ctx.report({ type: 'warning', message: `${name} has no effect: ${why}` });
}
