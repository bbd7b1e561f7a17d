import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { Ajv2020 } from 'ajv/dist/2020.js';
import * as z from 'zod';
import { listResultItems } from '#scripts/public-interface.ts';
import { RESULT_SCHEMAS, toResultSchema, toTypeScript } from '#scripts/result-types.ts';
import { runCli } from '../support/cli/cli.ts';
import { readReleasedItems } from '../support/released.ts';

test('every --json result has a valid JSON Schema, and real error output conforms to it', async () => {
  const ajv = new Ajv2020({ strict: false, validateFormats: false });
  const validators = new Map([...RESULT_SCHEMAS].map(([name, data]) => [name, ajv.compile(toResultSchema(data))]));
  const failure = (await runCli(['no-such-command', '--json'], { cwd: import.meta.dirname, env: {} })).json();
  expect(validators.get('ErrorResult')?.(failure)).toBe(true);
  expect(validators.get('DoctorResult')?.(failure)).toBe(false);
});

test('TypeScript types generated for --json output keep optional and nullable fields', () => {
  const schema = z.object({ a: z.enum(['x', 'y']).optional(), b: z.array(z.int().nullable()) });
  expect(toTypeScript(toResultSchema(schema))).toContain('"a"?: ("x" | "y");\n  "b": (number | null)[];');
});

test('every JSON output type that the documentation names has a schema', () => {
  const named = readFileSync(new URL('../../docs/results.md', import.meta.url), 'utf8').match(/\w+Result\b/g);
  expect([...RESULT_SCHEMAS.keys()]).toEqual(expect.arrayContaining(named ?? ['none']));
});

test('every result type of a release is still there, with all its fields', () => {
  const schemas = Object.fromEntries([...RESULT_SCHEMAS].map(([name, data]) => [name, toResultSchema(data)]));
  const present = new Set(listResultItems(schemas));
  const released = readReleasedItems('result');
  expect(released).toContain('result RotationStatusResult');
  expect(released.filter((item) => !present.has(item))).toEqual([]);
});

test('scripts/result-schemas.ts lists the schemas that the commands name', () => {
  const source = join(import.meta.dirname, '../../src');
  // The results of the demo's steps are parts of its own.
  const files = globSync('{cli,protocols}/**/*.ts', { cwd: source, exclude: ['cli/demo/!(command).ts'] });
  const named = files.flatMap((file) => [
    ...readFileSync(join(source, file), 'utf8').matchAll(/\bschema(?::| =) (?:\w+\.)?(\w+)Json\b/g),
  ]);
  expect(named.map(([, name]) => `${name}Result`).filter((type) => !RESULT_SCHEMAS.has(type))).toEqual([]);
});
