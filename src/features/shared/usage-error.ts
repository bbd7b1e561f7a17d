import { defineError } from '../../core/errors.ts';

/** The command line or the config is wrong. */
export const UsageError = defineError('UsageError', 'usage');
export type UsageError = InstanceType<typeof UsageError>;

/** Throws `UsageError` for the first of these options that is given. `why` continues the sentence after its name. */
export function refuseOptions(options: object, why: string, remedy = 'Leave it out.'): void {
  const [name] = Object.entries(options).find(([, value]) => value !== undefined) ?? [];
  if (name === undefined) return;
  throw new UsageError(`--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)} ${why}`, remedy);
}
