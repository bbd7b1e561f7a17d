import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseForDeployment } from '../src/config/for-deployment.ts';
import { ConfigMissing } from '../src/config/missing.ts';
import type { Config } from '../src/config/schema.ts';
import { decodeText } from '../src/core/decode-text.ts';
import { LedgerholdError } from '../src/core/errors.ts';

/** Reads a config and makes something of it. Throws like `forPeople`. */
export const fromConfig = <T>(file: string, make: (config: Config) => T): T =>
  forPeople(() => make(parseForDeployment(file, decodeText(bytesOf(file)))));

function bytesOf(file: string): Uint8Array {
  try {
    return readFileSync(file);
  } catch (cause) {
    const remedy = 'Write one with `ledgerhold init`, or correct its path, which starts where `cdk` runs.';
    throw new ConfigMissing(`the configuration ${resolve(file)} cannot be read`, remedy, { cause });
  }
}

/**
 * An error that a person can act on is thrown without its stack: `cdk` prints all that an error has, and the message
 * already says where the fault is.
 */
function forPeople<T>(act: () => T): T {
  try {
    return act();
  } catch (error) {
    throw error instanceof LedgerholdError ? withoutStack(error) : error;
  }
}

/** The same class, whose constructor throws like `forPeople`: some faults of a config show only there. */
export const builtForPeople = <Class extends new (...args: never[]) => object>(construct: Class): Class =>
  new Proxy(construct, {
    construct: (target, args, newTarget) => forPeople(() => Reflect.construct(target, args, newTarget) as object),
  });

/** The same error. Node prints its stack, then its fields that can be listed, and its cause with a stack. */
function withoutStack(error: LedgerholdError): LedgerholdError {
  error.stack = `${error.name}: ${error.message}\n  ${error.remedy}`;
  delete error.cause;
  for (const field of Object.keys(error)) Object.defineProperty(error, field, { enumerable: false });
  return error;
}
