import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import * as z from 'zod';
import { listMissingPrograms } from '#bench/support/requirements.ts';

const RUN = join(import.meta.dirname, '../../bench/run.ts');

async function runBench(...args: string[]): Promise<string[]> {
  const env = { ...process.env, LEDGERHOLD_FIXTURES: undefined };
  const { stdout } = await promisify(execFile)(process.execPath, [RUN, ...args], { env });
  return stdout.trimEnd().split('\n');
}

// JSON has null in place of NaN and Infinity, so a figure that was not measured is no number.
const Figure = z.strictObject({ name: z.string().min(1), value: z.number() });
const Result = z.strictObject({
  name: z.string(),
  unit: z.string().min(1),
  ours: z.number(),
  peer: Figure,
  ratio: z.number(),
  limit: Figure.optional(),
});

for (const name of await runBench()) {
  const missing = await listMissingPrograms(name);
  if (missing.length > 0) {
    test.skip(`the benchmark ${name} (${missing.join('; ')})`, () => {});
    continue;
  }

  test(`the benchmark ${name} runs at a tiny size, without recordings`, async () => {
    const lines = await runBench(name, '--tiny', '--json');
    expect(Result.parse(JSON.parse(lines.at(-1) ?? '')).name).toBe(name);
  });
}
