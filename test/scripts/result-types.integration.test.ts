import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { Ajv2020 } from 'ajv/dist/2020.js';
import * as z from 'zod';
import { findResultSchemas, toResultSchema, toTypeScript } from '../../scripts/result-types.ts';
import { runCli } from '../support/cli/cli.ts';

test('every --json result has a valid JSON Schema, and real error output conforms to it', async () => {
  const ajv = new Ajv2020({ strict: false, validateFormats: false });
  const validators = new Map(
    [...(await findResultSchemas())].map(([name, data]) => [name, ajv.compile(toResultSchema(data))]),
  );
  const failure = (await runCli(['no-such-command', '--json'], { cwd: import.meta.dirname, env: {} })).json();
  expect(validators.get('ErrorResult')?.(failure)).toBe(true);
  expect(validators.get('DoctorResult')?.(failure)).toBe(false);
});

test('TypeScript types generated for --json output keep optional and nullable fields', () => {
  const schema = z.object({ a: z.enum(['x', 'y']).optional(), b: z.array(z.int().nullable()) });
  expect(toTypeScript(toResultSchema(schema))).toContain('"a"?: ("x" | "y");\n  "b": (number | null)[];');
});

test('every JSON output type that the documentation names has a schema', async () => {
  const named = readFileSync(new URL('../../docs/results.md', import.meta.url), 'utf8').match(/\w+Result\b/g);
  expect([...(await findResultSchemas()).keys()]).toEqual(expect.arrayContaining(named ?? ['none']));
});
