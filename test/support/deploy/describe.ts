import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { TOOLS_PATH } from './tools.ts';

/** `describe`, skipped by name without these programs, except in CI, where that is a failure. */
export function describeWithPrograms(programs: readonly string[], name: string, tests: () => void): void {
  const folders = TOOLS_PATH.split(delimiter);
  const missing = programs.filter((program) => !folders.some((folder) => existsSync(join(folder, program))));
  const without = `${name} (not installed: ${missing.join(', ')})`;
  if (missing.length === 0) describe(name, tests);
  else if (process.env['CI'] === undefined) describe.skip(without, () => test.todo('needs them'));
  else test(without, () => expect(missing).toEqual([]));
}
