/**
 * A test runner for Stryker, for the unit tests that the config lists in `unitTests`. It loads them once, and runs only
 * those that cover a mutant, which saves starting Jest each time. It has the parts of Jest's API that these tests use.
 */

import { readFileSync } from 'node:fs';
import { createRequire, registerHooks } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { format } from 'node:util';

const require = createRequire(createRequire(import.meta.url).resolve('@jest/globals'));
const { expect } = require('expect');
const { ModuleMocker } = require('jest-mock');

/** The values of Stryker's `TestStatus`. */
const PASSED = 0;
const FAILED = 1;

const mocker = new ModuleMocker(globalThis);
const state = (globalThis.__stryker__ ??= {});
const tests = [];
const allBlocks = [];
/** The file or `describe` block that is being loaded. */
let block;
/** For the file that is being loaded. A file that replaces modules gets its own copies of the project's modules. */
let registry;
const registries = new Map();

function openBlock(name, parent) {
  allBlocks.push({ name, parent, beforeAll: [], beforeEach: [], afterEach: [], afterAll: [] });
  return allBlocks.at(-1);
}

const listBlocks = (inner) => (inner === undefined ? [] : [...listBlocks(inner.parent), inner]);
const addHook = (kind) => (hook) => block[kind].push(hook);

function withEach(define) {
  const each = (rows) => (name, body) => {
    for (const row of rows) {
      const args = Array.isArray(row) ? row : [row];
      define(format(name, ...args.slice(0, name.match(/%[sidjp]/g)?.length ?? 0)), () => body(...args));
    }
  };
  return Object.assign(define, { each });
}

const jestGlobals = {
  expect,
  test: withEach((name, body) => tests.push({ id: String(tests.length), name, body, blocks: listBlocks(block) })),
  describe: withEach((name, body) => {
    block = openBlock(name, block);
    body();
    block = block.parent;
  }),
  beforeAll: addHook('beforeAll'),
  beforeEach: addHook('beforeEach'),
  afterEach: addHook('afterEach'),
  afterAll: addHook('afterAll'),
  jest: {
    fn: (implementation) => mocker.fn(implementation),
    spyOn: (...args) => mocker.spyOn(...args),
    replaceProperty: (...args) => mocker.replaceProperty(...args),
    restoreAllMocks: () => mocker.restoreAllMocks(),
    unstable_mockModule: (path, create) => registry.mocks.set(pathToFileURL(path).href, create()),
  },
};

const virtualModules = (globalThis.__virtualModules__ = []);
const virtualUrls = new Map();

/** The address of a module that exports the fields of `exported`. */
function toModuleUrl(exported) {
  if (!virtualUrls.has(exported)) {
    const source = `export const { ${Object.keys(exported).join()} } = __virtualModules__[${virtualModules.push(exported) - 1}];`;
    virtualUrls.set(exported, `data:text/javascript,${encodeURIComponent(source)}`);
  }
  return virtualUrls.get(exported);
}

function resolveModule(specifier, context, resolveNext) {
  if (specifier === '@jest/globals') return { url: toModuleUrl(jestGlobals), shortCircuit: true };

  const resolved = resolveNext(specifier, context);
  const own = registries.get(context.parentURL?.split('?')[1]);
  if (own === undefined || !resolved.url.endsWith('.ts')) return resolved;

  const mock = own.mocks.get(resolved.url);
  if (mock !== undefined) return { url: toModuleUrl(mock), shortCircuit: true };
  return { ...resolved, url: `${resolved.url}?${own.id}` };
}

async function loadTests(files) {
  globalThis.TEST_CLOCK = 'stopped';
  registerHooks({ resolve: resolveModule });

  for (const file of files) {
    const id = /replace-exports|apply-lab/.test(readFileSync(file, 'utf8')) ? String(registries.size) : 'shared';
    registry = registries.get(id) ?? { id, mocks: new Map() };
    registries.set(id, registry);

    block = openBlock(file);
    await import(`${pathToFileURL(resolve(file)).href}?${id}`);
  }
}

async function runHooks(blocks, kind) {
  for (const hook of blocks.flatMap((each) => each[kind])) await hook();
}

/** Resolves to the failure's message, or to undefined if the test passes. */
async function runTest({ id, body, blocks }) {
  state.currentTestId = id;
  try {
    await runHooks(blocks, 'beforeEach');
    await body();
    return undefined;
  } catch (error) {
    return String(error).slice(0, 500);
  } finally {
    await runHooks(blocks.toReversed(), 'afterEach');
    state.currentTestId = undefined;
  }
}

function createRunner({ unitTests }) {
  return {
    // The config ignores the mutants that only act while a module is loaded.
    capabilities: () => ({ reloadEnvironment: true }),

    async init() {
      // A mutant can reject a promise that nothing awaits.
      process.on('unhandledRejection', () => {});
      await loadTests(unitTests);
      await runHooks(allBlocks, 'beforeAll');
    },

    dispose: () => runHooks(allBlocks.toReversed(), 'afterAll'),

    async dryRun() {
      const results = [];
      for (const test of tests) {
        const began = performance.now();
        const failureMessage = await runTest(test);
        const status = failureMessage === undefined ? PASSED : FAILED;
        const name = `${test.blocks[0].name}: ${test.name}`;
        results.push({ id: test.id, name, status, failureMessage, timeSpentMs: performance.now() - began });
      }
      return { status: 'complete', tests: results, mutantCoverage: state.mutantCoverage };
    },

    async mutantRun({ activeMutant, testFilter, hitLimit }) {
      Object.assign(state, { activeMutant: activeMutant.id, hitLimit, hitCount: 0 });
      const covering = testFilter?.map((id) => tests[Number(id)]) ?? tests;

      for (const test of covering) {
        const failureMessage = await runTest(test);
        if (failureMessage !== undefined)
          return { status: 'killed', killedBy: [test.id], failureMessage, nrOfTests: 1 };
      }
      return { status: 'survived', nrOfTests: covering.length };
    },
  };
}
createRunner.inject = ['options'];

export const strykerPlugins = [{ kind: 'TestRunner', name: 'unit', factory: createRunner }];
