import { fileURLToPath } from 'node:url';
import { jest } from '@jest/globals';

const toPath = (file: string): string => fileURLToPath(new URL(`../../../src/${file}.ts`, import.meta.url));

/** `file` is relative to `src`, and has no extension. The real module is not loaded. */
export function mockSource(file: string, fakes: object): void {
  jest.unstable_mockModule(toPath(file), () => fakes);
}

/** Keeps the other exports. It loads the real module, so replace a module after those that it imports. */
export async function replaceExports(file: string, fakes: object): Promise<void> {
  mockSource(file, { ...(await import(toPath(file))), ...fakes });
}
