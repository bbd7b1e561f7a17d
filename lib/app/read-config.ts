import { readFileSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { ConfigMissing } from '#config/missing.ts';
import { assertNoPlaceholders } from '#config/placeholders.ts';
import type { Config } from '#config/schema.ts';
import { parseWithSourceMap } from '#config/yaml/source-map.ts';
import { LedgerholdError } from '#core/errors.ts';
import { MAX_CONFIG_BYTES } from '#core/parsing/input-limits.ts';
import { decodeText } from '#core/text/decode-text.ts';

/** Reads a config file, and passes it to `make`, parsed and as it was written. Throws like `withConciseErrors`. */
export const withConfigFile = <T>(
  file: string,
  make: (config: Config, document: Readonly<Record<string, unknown>>) => T,
  { refusePlaceholders = false } = {},
): T =>
  withConciseErrors(() => {
    const text = decodeText(readConfigFile(file));
    if (refusePlaceholders) assertNoPlaceholders(file, text, { isBeforeDeploy: true });
    return make(parseConfigForCdkDeploy(file, text), parseWithSourceMap(file, text).root as Record<string, unknown>);
  });

function readConfigFile(file: string): Uint8Array {
  try {
    if (statSync(file).size <= MAX_CONFIG_BYTES) return readFileSync(file);
  } catch (cause) {
    const remedy = 'Write one with `ledgerhold init`, or correct its path, which starts where `cdk` runs.';
    throw new ConfigMissing(`the config file ${resolve(file)} cannot be read`, remedy, { cause });
  }
  const problem = `the config file ${resolve(file)} is larger than the limit of ${MAX_CONFIG_BYTES / 2 ** 20} MiB`;
  throw new ConfigMissing(problem, 'Check that this is the right file.');
}

/**
 * Rethrows a `LedgerholdError` without its stack trace: `cdk` prints the entire error, and the message already says
 * what the user must fix.
 */
function withConciseErrors<T>(action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw error instanceof LedgerholdError ? stripStackTrace(error) : error;
  }
}

/** Wraps a class's constructor in `withConciseErrors`, because some config errors appear only during construction. */
export const withConciseConstructorErrors = <Class extends new (...args: never[]) => object>(construct: Class): Class =>
  new Proxy(construct, {
    construct: (target, args, newTarget) =>
      withConciseErrors(() => Reflect.construct(target, args, newTarget) as object),
  });

/** Mutates the error so that Node prints only its message and remedy: no stack, enumerable fields or cause. */
function stripStackTrace(error: LedgerholdError): LedgerholdError {
  error.stack = `${error.name}: ${error.message}\n  ${error.remedy}`;
  delete error.cause;
  for (const field of Object.keys(error)) Object.defineProperty(error, field, { enumerable: false });
  return error;
}
