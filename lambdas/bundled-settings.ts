import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { defineError } from '#core/errors.ts';
import { describeSchemaError } from '#core/parsing/schema-error.ts';
import { type AnyStep, SETTINGS_FILE, type SettingsOf, SettingsPointer } from '#core/step.ts';

export const SettingsUnreadable = defineError('SettingsUnreadable', 'usage');

/** Reads the settings next to the Lambda's code. Throws `SettingsUnreadable`, so that no step acts on defaults. */
export function readBundledSettings<S extends AnyStep>(
  step: S,
  environment: NodeJS.ProcessEnv,
  folder: string = import.meta.dirname,
): SettingsOf<S> {
  if (step.settings === undefined) return undefined as SettingsOf<S>;

  const file = join(folder, SETTINGS_FILE);
  try {
    const bundled: unknown = JSON.parse(readFileSync(file, 'utf8'));
    const variable = SettingsPointer.safeParse(bundled).data?.inVariable;
    const settings: unknown = variable === undefined ? bundled : JSON.parse(environment[variable] ?? '');
    return step.settings.parse(settings) as SettingsOf<S>;
  } catch (cause) {
    const detail = cause instanceof z.ZodError ? `: ${describeSchemaError(cause)}` : '';
    const message = `the settings of ${step.name} in ${file} are missing or invalid${detail}`;
    const remedy = 'Deploy the stack again: that writes them from the config. Correct an invalid value first.';
    throw new SettingsUnreadable(message, remedy, { cause });
  }
}
