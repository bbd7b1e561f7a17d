/**
 * A test runner for Stryker, for the tests in `test/core/decision`. They use only `test`, `test.each` and `expect`. So
 * one bundle of them is evaluated for each mutant, which saves starting Jest each time.
 */

import { globSync } from 'node:fs';
import { createRequire } from 'node:module';
import { compileFunction } from 'node:vm';
import { buildSync } from 'esbuild';

const require = createRequire(import.meta.url);
const { expect } = createRequire(require.resolve('@jest/globals'))('expect');

function bundleTests() {
  const imports = globSync('test/core/decision/*.test.ts').map((file) => `import './${file}';`);
  const { outputFiles } = buildSync({
    stdin: { contents: imports.join('\n'), resolveDir: process.cwd() },
    bundle: true,
    format: 'cjs',
    external: ['@jest/globals', 'zod'],
    ignoreAnnotations: true,
    write: false,
    logLevel: 'error',
  });

  return compileFunction(outputFiles[0].text, ['require']);
}

const isAsync = (body) => body[Symbol.toStringTag] === 'AsyncFunction';

/** Rejects at the first test that fails. The asynchronous ones run last, because they are the slow property tests. */
async function runTests(bundle, activeMutant) {
  globalThis.__stryker__ = { activeMutant };

  const tests = [];
  const test = (_name, body) => tests.push(body);
  test.each = (rows) => (name, body) => rows.map((row) => test(name, () => body(...[row].flat())));

  bundle((name) => (name === '@jest/globals' ? { test, expect } : require(name)));
  for (const body of tests.toSorted((a, b) => isAsync(a) - isAsync(b))) await body();
}

function createRunner() {
  const bundle = bundleTests();

  return {
    capabilities: () => ({ reloadEnvironment: true }),

    async dryRun() {
      await runTests(bundle);
      return { status: 'complete', tests: [{ id: 'all', name: 'all', status: 0, timeSpentMs: 1000 }] };
    },

    async mutantRun({ activeMutant }) {
      try {
        await runTests(bundle, activeMutant.id);
        return { status: 'survived', nrOfTests: 1 };
      } catch (error) {
        return { status: 'killed', killedBy: ['all'], failureMessage: String(error), nrOfTests: 1 };
      }
    },
  };
}

export const strykerPlugins = [{ kind: 'TestRunner', name: 'decision', factory: createRunner }];
