// Every process that synthesizes a stack bundles all Lambdas into `cdk.out/bundles`, which takes about 9 CPU seconds.
// The sources do not change during a test run, so with this module loaded only the first process of the run does it.
// A test that bundles into a folder of its own always runs the real bundler.
import childProcess from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../..');
const BUNDLER = join(ROOT, 'lib/bundler.ts');
const SHARED_BUNDLES = join(ROOT, 'cdk.out/bundles');

const { execFileSync } = childProcess;
childProcess.execFileSync = (...parameters) => {
  const [, args] = parameters;
  const runFolder = process.env.LEDGERHOLD_TEST_RUN;
  if (runFolder === undefined || args?.[0] !== BUNDLER || args[1] !== SHARED_BUNDLES) {
    return execFileSync(...parameters);
  }
  const marker = join(runFolder, 'bundled');
  if (existsSync(marker)) return null;
  const output = execFileSync(...parameters);
  writeFileSync(marker, '');
  return output;
};
syncBuiltinESMExports();
