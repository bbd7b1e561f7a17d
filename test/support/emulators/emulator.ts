import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { findEmulatorBin } from '#scripts/emulator/emulator.ts';

export { BIN, findEmulatorBin, startEmulator } from '#scripts/emulator/emulator.ts';

/** `describe`, skipped by name without the emulator, except in CI, where that is a failure. */
export function describeWithEmulator(
  emulator: 'ministack' | 'moto' | 'cfn-lint',
  name: string,
  tests: (python: string) => void,
): void {
  const programs = findEmulatorBin(emulator);
  const missing = `${name} (${emulator} is not installed: run scripts/install-emulators.sh ${emulator})`;
  if (programs !== undefined) describe(name, () => tests(join(programs, 'python')));
  else if (process.env['CI'] === undefined) describe.skip(missing, () => test.todo('needs it'));
  else test(missing, () => expect(programs).toBeDefined());
}
