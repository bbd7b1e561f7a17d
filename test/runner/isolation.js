// Reads from a test file, and from the helpers that it imports, how much it can share with other files.
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

const TESTS = join(import.meta.dirname, '../');
const RELATIVE_IMPORT = /(?:from |import ?\(?)'(\.[^']+\.ts)'/g;

/** A package that loads meanwhile could keep a fake, and some of these changes cannot be undone. */
const CHANGES_SANDBOX = [
  /@own-sandbox/,
  /jest\.(mock\(|resetModules|isolateModules|useFakeTimers)/,
  /(?<!overrideFunction)\((globalThis|Date|performance),/,
  /(globalThis|\.prototype)\.\w+ = /,
];

/** A mock only reaches the modules that load after it. The product also keeps its threads and trusted certificates. */
const CHANGES_PRODUCT = [/unstable_mockModule/, /Worker\.prototype/, /AWS_CA_BUNDLE|trustCaBundle/];

const sources = new Map();

function readSource(file) {
  if (!sources.has(file)) {
    const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
    const imports = [...text.matchAll(RELATIVE_IMPORT)].map(([, path]) => resolve(dirname(file), path));
    sources.set(file, {
      changesSandbox: CHANGES_SANDBOX.some((pattern) => pattern.test(text)),
      changesProduct: CHANGES_PRODUCT.some((pattern) => pattern.test(text)),
      helpers: imports.filter((path) => path.startsWith(TESTS)),
    });
  }
  return sources.get(file);
}

function listSources(testFile) {
  const files = new Set([testFile]);
  for (const file of files) for (const helper of readSource(file).helpers) files.add(helper);
  return [...files].map(readSource);
}

/** Whether the file shares nothing, as is usual in Jest. */
export const needsOwnSandbox = (testFile) => listSources(testFile).some(({ changesSandbox }) => changesSandbox);

/** Whether the file shares only the packages, and loads the product for itself. */
export const needsOwnProduct = (testFile) => listSources(testFile).some(({ changesProduct }) => changesProduct);
